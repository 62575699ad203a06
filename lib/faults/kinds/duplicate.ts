// duplicate: a share of the messages and datagrams between machines arrives twice. TCP hides it.

import type { FaultKind } from '../kind.js'
import { byChance, type ShareOptions } from './link-options.js'

export const duplicate: FaultKind<'duplicate', ShareOptions> = {
  name: 'duplicate',
  summary: 'deliver a share of the messages between machines twice',
  ...byChance('duplicate', 'duplicated')
}
