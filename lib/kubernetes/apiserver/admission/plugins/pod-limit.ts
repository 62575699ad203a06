// PodLimit: kabuki's own. No pod is created in a cluster that has as many as its threads have memory for.
//
// It refuses as a quota does, so controllers tell of it and back off. Nothing but a creation is refused, however many pods there are.
// It counts the watch cache, so that creations need not wait for each other: those that are on their way at that moment still arrive.

import { ask, type Flow } from '../../../../runtime/actor/index.js'
import { podKind } from '../../../kinds/index.js'
import { freshTimeoutMs } from '../../storage/watch-cache/feed.js'
import type { Admission, Plugin, PluginContext } from '../plugin.js'
import { refusal } from '../refusal.js'

/** 50,000, and a rollout's surge of a quarter with its pods that are ending. Each thread that watches pods must hold them within its budget. */
export const podsMaxDefault = 65_000

export const podLimit: Plugin = {
  name: 'PodLimit',
  handles: [{ operations: ['CREATE'], group: '', resources: ['pods'] }],
  validate: (context, admission) => (isFull(context) ? refuseIfFull(context, admission) : undefined)
}

const isFull = ({ cache, podsMax }: PluginContext): boolean => cache.cacherOf(podKind).size >= podsMax

/** The cache may not have seen a deletion yet. */
function* refuseIfFull(context: PluginContext, admission: Admission): Flow<void> {
  yield* ask(context.ctx.self, freshTimeoutMs, 'fresh')
  if (!isFull(context)) return
  const why = `exceeded kabuki's limit of ${context.podsMax} pods in a cluster: scale a workload down, or delete pods that have ended`
  throw refusal(admission, why)
}
