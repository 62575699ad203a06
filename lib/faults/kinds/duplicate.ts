// The `duplicate` fault delivers a fraction of the messages and datagrams between machines twice. TCP hides the duplicates.

import type { FaultKind } from '../kind.js'
import { byChance, type ShareOptions } from './link-options.js'

export const duplicate: FaultKind<'duplicate', ShareOptions> = {
  name: 'duplicate',
  summary: 'deliver some of the messages between machines twice',
  ...byChance('duplicate', 'duplicated')
}
