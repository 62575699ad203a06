// The `duplicate` fault delivers a fraction of the messages and datagrams between machines or pods twice. TCP hides the
// duplicates.

import type { FaultKind } from '../fault-kind-definition.js'
import { probabilisticLinkFault, type ShareOptions } from './link-options.js'

export const duplicate: FaultKind<'duplicate', ShareOptions> = {
  name: 'duplicate',
  summary: 'deliver some of the messages of machines or pods twice',
  traits: ['delaying'],
  ...probabilisticLinkFault('duplicate', 'duplicated')
}
