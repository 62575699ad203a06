// lose: a share of the messages and datagrams between machines never arrives. TCP sends again, and so gets slow.

import type { FaultKind } from '../kind.js'
import { byChance, type ShareOptions } from './link-options.js'

export const lose: FaultKind<'lose', ShareOptions> = {
  name: 'lose',
  summary: 'lose a share of what machines send each other',
  ...byChance('loss', 'lost')
}
