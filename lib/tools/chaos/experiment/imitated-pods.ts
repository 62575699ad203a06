// Finds the containers that do not run their image's program. What such a container stores or answers says nothing
// about that program.

import type { Pod } from '../../../kubernetes/kinds/index.js'
import { awaitResult, type ExperimentHost, type Imitation, type Task } from './cluster-interface.js'

/** Returns how each container of each pod is imitated. A container that runs its own program has null. */
export function* findImitations(host: ExperimentHost, pods: readonly Pod[]): Task<Map<Pod, (Imitation | null)[]>> {
  const containers = pods.flatMap(({ spec }) =>
    spec.containers.map(({ image = '' }) => ({ image, runtimeClassName: spec.runtimeClassName }))
  )
  const imitations = [...(yield* awaitResult(host.imitations(containers)))]
  return new Map(pods.map(pod => [pod, imitations.splice(0, pod.spec.containers.length)]))
}
