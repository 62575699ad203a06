// The `reorder` fault lets later messages and datagrams overtake a fraction of the earlier ones. TCP hides the
// reordering.

import type { FaultKind } from '../fault-kind-definition.js'
import { probabilisticLinkFault, type ShareOptions } from './link-options.js'

export const reorder: FaultKind<'reorder', ShareOptions> = {
  name: 'reorder',
  summary: 'deliver some of the messages of machines or pods out of order',
  traits: ['delaying'],
  ...probabilisticLinkFault('reorder', 'reordered')
}
