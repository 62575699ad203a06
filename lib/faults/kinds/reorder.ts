// reorder: a share of the messages and datagrams between machines is overtaken by later ones. TCP hides it.

import type { FaultKind } from '../kind.js'
import { byChance, type ShareOptions } from './link-options.js'

export const reorder: FaultKind<'reorder', ShareOptions> = {
  name: 'reorder',
  summary: 'deliver a share of the messages between machines out of order',
  ...byChance('reorder', 'reordered')
}
