// Finds the faults that are active at one moment, and the pods that they affect. A pod's status often does not show
// them: a partitioned pod stays ready, because its kubelet can still probe it.

import { recordedPodsMax, selectionMatcher } from '../../../faults/index.js'
import type { Problem } from '../../../kubernetes/health/index.js'
import type { ClusterHistory } from '../../../observability/history/cluster/index.js'
import { machineOf } from '../../../observability/history/story/index.js'
import { firstNames } from '../../../runtime/std/index.js'
import type { FaultEntry, TracedObject } from '../../../runtime/trace/index.js'
import type { ObjectIndex } from './objects/object-index.js'

const namedPodsMax = 5

export interface ActiveFault {
  readonly id: string
  readonly action: string
  /** The affected actors and machines, including both ends of each link. */
  readonly targets: readonly string[]
  readonly pods: readonly TracedObject[]
}

interface RecordedFault {
  readonly atUs: number
  readonly entry: FaultEntry
}

export function activeFaultsAt(history: ClusterHistory, us: number): ActiveFault[] {
  const records = new Map<string, RecordedFault>()
  for (const { atUs, entry } of history.causes.records) {
    if (entry.type !== 'fault' || atUs > us) continue
    if (entry.phase === 'ended' || entry.isInstant === true) records.delete(entry.id)
    else records.set(entry.id, { atUs, entry })
  }
  return [...records.values()].map(record => {
    const { id, action } = record.entry
    const targets = [...new Set(record.entry.targets.flatMap(target => target.split('>')))]
    const isHit = podTestOf(history, record, targets)
    return { id, action, targets, pods: isHit === undefined ? [] : history.objectsAt(us, 'pods/').filter(isHit) }
  })
}

type PodTest = (pod: TracedObject) => boolean

/**
 * Returns undefined for a fault without pods. An entry lists only the first of the pods that existed then, and a
 * selector also hits the others and later ones. The exception is a fault that has picked some of the matches.
 */
function podTestOf(
  history: ClusterHistory,
  { atUs, entry }: RecordedFault,
  targets: readonly string[]
): PodTest | undefined {
  if (targets.some(isPodTarget)) return matcherOf(targets)
  const selectors = (entry.selectors ?? []).filter(isPodTarget)
  if (selectors.length === 0) return undefined
  const listed = new Set(entry.pods)
  const isListed: PodTest = ({ metadata }) => listed.has(`Pod/${metadata.namespace}/${metadata.name}`)
  const isSelected = matcherOf(selectors)
  const hasAllMatches =
    listed.size === recordedPodsMax || history.objectsAt(atUs, 'pods/').filter(isSelected).every(isListed)
  return entry.phase === 'began' && hasAllMatches ? isSelected : isListed
}

const isPodTarget = (target: string): boolean => target.startsWith('pod/')

function matcherOf(targets: readonly string[]): PodTest {
  const match = selectionMatcher(targets)
  return ({ metadata: { namespace = '', name, labels = {} } }) =>
    match({ namespace, name, labels: labels as Readonly<Record<string, string>> }).length > 0
}

export const podTargetOf = ({ metadata }: TracedObject): string => `pod/${metadata.namespace}/${metadata.name}`

export const serviceTargetOf = ({ metadata }: TracedObject): string => `service/${metadata.namespace}/${metadata.name}`

/** A flood follows kube-proxy's rules to the pods that a Service selects. */
export const canBeFlooded = ({ spec }: TracedObject): boolean =>
  (spec?.clusterIP ?? 'None') !== 'None' && Object.keys(spec?.selector ?? {}).length > 0

/** `target` is a machine, an actor, a Service or a pod, as in `pod/default/web`. */
export const affectsTarget = ({ targets, pods }: ActiveFault, target: string): boolean =>
  targets.some(name => name === target || machineOf(name) === target) || pods.some(pod => podTargetOf(pod) === target)

export function podFaultProblems(faults: readonly ActiveFault[]): Problem[] {
  return faults
    .filter(({ pods }) => pods.length > 0)
    .map(({ id, pods }) => {
      const names = pods.map(({ metadata }) => `${metadata.namespace}/${metadata.name}`)
      const text = `the fault ${id} affects ${pods.length === 1 ? `Pod ${names[0]}` : `${pods.length} pods`}`
      return { kind: 'workload', subject: id, level: 'bad', text, detail: firstNames(names, namedPodsMax) }
    })
}

/** Returns the IDs of the faults on each pod, and on the pods of each workload, by the object's key. */
export function faultsByObject(faults: readonly ActiveFault[], objects: ObjectIndex): Map<string, Set<string>> {
  const ids = new Map<string, Set<string>>()
  for (const { id, pods } of faults)
    for (const { metadata } of pods)
      for (
        let item = objects.get(`pods/${metadata.namespace}/${metadata.name}`);
        item !== undefined;
        item = item.owner
      ) {
        const own = ids.get(item.key) ?? new Set()
        if (own.has(id)) break
        ids.set(item.key, own.add(id))
      }
  return ids
}
