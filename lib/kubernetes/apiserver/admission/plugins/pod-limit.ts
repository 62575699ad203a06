// The PodLimit plugin is specific to kabuki. It rejects new pods once the cluster has as many as its threads have
// memory for.
//
// It rejects them as a quota does, so controllers report the error and back off. Only creations are ever rejected. It
// counts the pods in the watch cache so that creations need not be serialized, which means that creations in flight may
// exceed the limit.

import { ask, type Flow } from '../../../../runtime/actor/index.js'
import { podKind } from '../../../kinds/index.js'
import { freshTimeoutMs } from '../../storage/watch-cache/reflector.js'
import { admissionForbidden } from '../forbidden-errors.js'
import type { Admission, AdmissionPlugin, PluginContext } from '../plugin.js'

/**
 * This allows 50,000 pods, plus a rollout's 25% surge and its terminating pods. Each thread that watches pods must hold
 * that many within its memory budget.
 */
export const podsMaxDefault = 65_000

export const podLimit: AdmissionPlugin = {
  name: 'PodLimit',
  handles: [{ operations: ['CREATE'], group: '', resources: ['pods'] }],
  validate: (context, admission) => (isFull(context) ? rejectIfFull(context, admission) : undefined)
}

const isFull = ({ cache, podsMax }: PluginContext): boolean => cache.cacherOf(podKind).size >= podsMax

/** Checks again once the cache has caught up, in case it had missed a recent deletion. */
function* rejectIfFull(context: PluginContext, admission: Admission): Flow<void> {
  yield* ask(context.ctx.self, freshTimeoutMs, 'fresh')
  if (!isFull(context)) return
  const reason = `exceeded kabuki's limit of ${context.podsMax} pods in a cluster: scale a workload down, or delete pods that have ended`
  throw admissionForbidden(admission, reason)
}
