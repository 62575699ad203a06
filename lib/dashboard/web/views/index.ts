// The dashboard's tabs, in order. The first is part of the main bundle, and the others are loaded lazily.

import type { Source } from '../source.js'
import { later } from './later.js'
import { messages } from './messages/messages.js'
import type { View } from './view.js'

const views: readonly View[] = [
  messages,
  later('raft', 'Raft', async () => (await import('./raft/raft.js')).raft),
  later('objects', 'Objects', async () => (await import('./objects/objects.js')).objects),
  later('scheduling', 'Scheduling', async () => (await import('./scheduling/scheduling.js')).scheduling),
  later('watches', 'Watches', async () => (await import('./watches/watches.js')).watches),
  later('load', 'Load', async () => (await import('./load/load.js')).load),
  later('faults', 'Faults', async () => (await import('./faults/faults.js')).faults),
  // Running an experiment needs the server anyway, so loading this view early would gain nothing.
  later('experiments', 'Experiments', async () => (await import('./experiments/experiments.js')).experiments, false)
]

/** A user's system has only the Messages view, because the other views are specific to Kubernetes. */
export const viewsOf = ({ isSystem }: Source): readonly View[] => (isSystem === true ? [messages] : views)
