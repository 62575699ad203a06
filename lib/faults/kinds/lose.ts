// The `lose` fault drops a fraction of the messages and datagrams between machines or pods. TCP retransmits, and so
// slows down.

import type { FaultKind } from '../fault-kind-definition.js'
import { probabilisticLinkFault, type ShareOptions } from './link-options.js'

export const lose: FaultKind<'lose', ShareOptions> = {
  name: 'lose',
  summary: 'drop some of the messages of machines or pods',
  ...probabilisticLinkFault('loss', 'lost')
}
