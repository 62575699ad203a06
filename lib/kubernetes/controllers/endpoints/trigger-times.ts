// TriggerTimes: when the change happened that a write of Endpoints or slices tells of. Proxies measure their delay from it.
//
// Upstream's TriggerTimeTracker: the service's creation at first, then the earliest change of a pod's readiness since the last look.

import type { Pod, Service } from '../../kinds/index.js'
import { findCondition, objectKey } from '../../object/index.js'

export const triggerTimeAnnotation = 'endpoints.kubernetes.io/last-change-trigger-time'

export class TriggerTimes {
  // By service; of the service itself under '', and of its pods by name. Times in UTC sort as texts.
  readonly #known = new Map<string, ReadonlyMap<string, string>>()

  /** Undefined: nothing that has a time has changed. */
  next({ metadata }: Service, pods: readonly Pod[]): string | undefined {
    const before = this.#known.get(objectKey(metadata))
    const times = new Map([['', metadata.creationTimestamp ?? '']])
    for (const pod of pods) times.set(pod.metadata.name ?? '', findCondition(pod.status?.conditions, 'Ready')?.lastTransitionTime ?? '')
    this.#known.set(objectKey(metadata), times)
    if (before === undefined) return metadata.creationTimestamp
    let earliest: string | undefined
    for (const [name, time] of times) if (time > (before.get(name) ?? '') && (earliest === undefined || time < earliest)) earliest = time
    return earliest
  }

  forget(key: string): void {
    this.#known.delete(key)
  }
}

/** The annotations with that time, or without any. */
export function withTriggerTime(annotations: Readonly<Record<string, string>> = {}, time: string | undefined): Record<string, string> {
  const { [triggerTimeAnnotation]: _, ...others } = annotations
  return time === undefined ? others : { ...others, [triggerTimeAnnotation]: time }
}
