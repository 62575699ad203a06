// Tracks the time of the change that triggered a write of Endpoints or EndpointSlices. Proxies measure their latency
// from this time.
//
// As in upstream's TriggerTimeTracker, the first trigger time is the Service's creation. After that, it is the earliest
// change in any pod's readiness since the previous sync.

import type { Pod, Service } from '../../kinds/index.js'
import { findCondition, objectKey } from '../../object/index.js'

export const triggerTimeAnnotation = 'endpoints.kubernetes.io/last-change-trigger-time'

const readinessTimeOf = (pod: Pod | undefined): string =>
  findCondition(pod?.status?.conditions, 'Ready')?.lastTransitionTime ?? ''

interface SeenState {
  creationTime: string
  /** The keys are the pods' names. */
  readonly pods: Map<string | undefined, Pod>
}

export class TriggerTimeTracker {
  readonly #seenByService = new Map<string, SeenState>()

  /** Returns the trigger time for this sync, or undefined if no tracked timestamp has changed. */
  computeTriggerTime({ metadata }: Service, pods: readonly Pod[]): string | undefined {
    const key = objectKey(metadata)
    const creationTime = metadata.creationTimestamp ?? ''
    const isFirst = !this.#seenByService.has(key)
    const seen = this.#seenByService.getOrInsertComputed(key, () => ({ creationTime, pods: new Map() }))
    // UTC timestamps can be compared as strings.
    const times = creationTime > seen.creationTime ? [creationTime] : []
    seen.creationTime = creationTime
    for (const pod of pods) {
      const old = seen.pods.get(pod.metadata.name)
      if (old === pod) continue
      seen.pods.set(pod.metadata.name, pod)
      if (readinessTimeOf(pod) > readinessTimeOf(old)) times.push(readinessTimeOf(pod))
    }
    if (seen.pods.size > pods.length) {
      const names = new Set(pods.map(pod => pod.metadata.name))
      for (const name of seen.pods.keys()) if (!names.has(name)) seen.pods.delete(name)
    }
    return isFirst ? metadata.creationTimestamp : times.sort()[0]
  }

  forget(key: string): void {
    this.#seenByService.delete(key)
  }
}

/** Returns the annotations with the trigger time set, or with it removed if `time` is undefined. */
export function withTriggerTime(
  annotations: Readonly<Record<string, string>> = {},
  time: string | undefined
): Record<string, string> {
  const { [triggerTimeAnnotation]: _, ...others } = annotations
  return time === undefined ? others : { ...others, [triggerTimeAnnotation]: time }
}
