// Tracks the time of the change that triggered a write of Endpoints or EndpointSlices. Proxies measure their latency
// from this time.
//
// As in upstream's TriggerTimeTracker, the first trigger time is the Service's creation. After that, it is the earliest
// change in any pod's readiness since the previous sync.

import type { Pod, Service } from '../../kinds/index.js'
import { findCondition, objectKey } from '../../object/index.js'

export const triggerTimeAnnotation = 'endpoints.kubernetes.io/last-change-trigger-time'

export class TriggerTimeTracker {
  // The last seen times for each Service. The inner map is keyed by pod name, with '' for the Service itself. UTC
  // timestamps can be compared as strings.
  readonly #timesByService = new Map<string, ReadonlyMap<string, string>>()

  /** Returns the trigger time for this sync, or undefined if no tracked timestamp has changed. */
  computeTriggerTime({ metadata }: Service, pods: readonly Pod[]): string | undefined {
    const previous = this.#timesByService.get(objectKey(metadata))
    const times = new Map([['', metadata.creationTimestamp ?? '']])
    for (const pod of pods)
      times.set(pod.metadata.name ?? '', findCondition(pod.status?.conditions, 'Ready')?.lastTransitionTime ?? '')
    this.#timesByService.set(objectKey(metadata), times)
    if (previous === undefined) return metadata.creationTimestamp
    let earliest: string | undefined
    for (const [name, time] of times)
      if (time > (previous.get(name) ?? '') && (earliest === undefined || time < earliest)) earliest = time
    return earliest
  }

  forget(key: string): void {
    this.#timesByService.delete(key)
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
