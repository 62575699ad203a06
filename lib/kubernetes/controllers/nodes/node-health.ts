// Pure functions that decide when a node is unreachable and which taints it should have. They follow upstream's node
// lifecycle controller.
//
// A node is alive while it renews its Lease or reports its status. A heartbeat is timed on the cluster's clock when
// this controller observes it, so a node's clock may be wrong. But a renewal counts only if its time is later than the
// last one, so a node whose clock steps back appears silent.

import type { Node, Taint } from '../../kinds/index.js'
import { type Condition, findCondition, formatTime } from '../../object/index.js'

export const notReadyTaint = 'node.kubernetes.io/not-ready'
export const unreachableTaint = 'node.kubernetes.io/unreachable'
export const unschedulableTaint = 'node.kubernetes.io/unschedulable'

/** The last heartbeat that was observed from a node. */
export interface Heartbeat {
  /** Identifies the Ready condition that the node last reported. It is empty while the condition is Unknown. */
  readonly reported: string
  /** A renewal of the Lease must be later than this. The API server formats these times so that they sort as text. */
  readonly renewTime: string
  /** Set after the cluster's own clock was set back. The next renewal then counts even if it is earlier. */
  readonly acceptsEarlier?: true
  readonly seenMs: number // The time of the observation, on the controller's monotonic clock.
}

export function observeHeartbeat(old: Heartbeat | undefined, node: Node, renewTime: string, nowMs: number): Heartbeat {
  const ready = findCondition(node.status?.conditions, 'Ready')
  // The status Unknown is written by this controller, not by the node, so it must not count as a heartbeat.
  const reported = ready?.status === 'Unknown' ? '' : `${ready?.lastHeartbeatTime ?? ''}/${ready?.status ?? ''}`
  const isRenewed = (last: Heartbeat): boolean =>
    last.acceptsEarlier ? renewTime !== last.renewTime : renewTime > last.renewTime
  if (old === undefined || isRenewed(old)) return { reported, renewTime, seenMs: nowMs }
  if (reported === old.reported) return old
  // A change of the status also accepts the Lease's current time, so the node recovers from a clock that stepped back.
  return { ...old, reported, renewTime, seenMs: reported === '' ? old.seenMs : nowMs }
}

/** The conditions that a kubelet reports. They become Unknown when the node is unreachable. */
const kubeletConditions = ['Ready', 'MemoryPressure', 'DiskPressure', 'PIDPressure'] as const

/**
 * Returns the conditions for a node that sent no heartbeat within the grace period. If they are already Unknown, it
 * returns the original array.
 */
export function markConditionsUnknown(node: Node, nowMs: number): readonly Condition[] {
  const old = node.status?.conditions ?? []
  const now = formatTime(nowMs)
  let changed = false
  const next = [...old]
  for (const type of kubeletConditions) {
    const index = next.findIndex(condition => condition.type === type)
    const existing = next[index]
    if (existing === undefined) {
      changed = true
      const times = { lastHeartbeatTime: node.metadata.creationTimestamp ?? now, lastTransitionTime: now }
      next.push({
        type,
        status: 'Unknown',
        reason: 'NodeStatusNeverUpdated',
        message: 'Kubelet never posted node status.',
        ...times
      })
    } else if (existing.status !== 'Unknown') {
      changed = true
      const message = 'Kubelet stopped posting node status.'
      next[index] = { ...existing, status: 'Unknown', reason: 'NodeStatusUnknown', message, lastTransitionTime: now }
    }
  }
  return changed ? next : old
}

export const readyStatus = (node: Node): string => findCondition(node.status?.conditions, 'Ready')?.status ?? 'Unknown'

const conditionTaints: readonly { type: string; status: string; key: string }[] = [
  { type: 'Ready', status: 'False', key: notReadyTaint },
  { type: 'Ready', status: 'Unknown', key: unreachableTaint },
  { type: 'MemoryPressure', status: 'True', key: 'node.kubernetes.io/memory-pressure' },
  { type: 'DiskPressure', status: 'True', key: 'node.kubernetes.io/disk-pressure' },
  { type: 'PIDPressure', status: 'True', key: 'node.kubernetes.io/pid-pressure' },
  { type: 'NetworkUnavailable', status: 'True', key: 'node.kubernetes.io/network-unavailable' }
]
const noScheduleKeys: ReadonlySet<string> = new Set([...conditionTaints.map(({ key }) => key), unschedulableTaint])

/**
 * Returns the taints that the node should have, given its conditions and whether it is cordoned. The not-ready and
 * unreachable NoExecute taints are included if `shouldEvict` is true, and are left as they are if it is undefined. If
 * nothing changes, it returns the original array.
 */
export function planNodeTaints(node: Node, shouldEvict: boolean | undefined, nowMs: number): readonly Taint[] {
  const old = node.spec?.taints ?? []
  const now = formatTime(nowMs)
  const desired: Taint[] = []
  for (const { type, status, key } of conditionTaints) {
    if (findCondition(node.status?.conditions, type)?.status === status)
      desired.push({ key, effect: 'NoSchedule', timeAdded: now })
  }
  if (node.spec?.unschedulable === true) desired.push({ key: unschedulableTaint, effect: 'NoSchedule', timeAdded: now })
  const ready = findCondition(node.status?.conditions, 'Ready')?.status
  if (shouldEvict && ready === 'False') desired.push({ key: notReadyTaint, effect: 'NoExecute', timeAdded: now })
  if (shouldEvict && ready === 'Unknown') desired.push({ key: unreachableTaint, effect: 'NoExecute', timeAdded: now })
  const isManagedTaint = (taint: Taint): boolean =>
    (taint.effect === 'NoSchedule' && noScheduleKeys.has(taint.key)) ||
    (shouldEvict !== undefined && isEvictionTaint(taint))
  const retained = old.filter(taint => !isManagedTaint(taint) || desired.some(other => isSameTaint(other, taint)))
  const added = desired.filter(taint => !old.some(other => isSameTaint(other, taint)))
  return added.length === 0 && retained.length === old.length ? old : [...retained, ...added]
}

export const isEvictionTaint = ({ key, effect }: Taint): boolean =>
  effect === 'NoExecute' && (key === notReadyTaint || key === unreachableTaint)

export const isSameTaint = (a: Taint, b: Taint): boolean => a.key === b.key && a.effect === b.effect

export type ZoneState = 'Normal' | 'PartialDisruption' | 'FullDisruption'

/**
 * Follows upstream's ComputeZoneState. A zone is fully disrupted if none of its nodes is ready. It is partially
 * disrupted if more than two of its nodes, and at least `unhealthyFraction` of them, are not ready.
 */
export function computeZoneState(ready: number, notReady: number, unhealthyFraction: number): ZoneState {
  if (ready === 0 && notReady > 0) return 'FullDisruption'
  if (notReady > 2 && notReady / (notReady + ready) >= unhealthyFraction) return 'PartialDisruption'
  return 'Normal'
}

/** Returns whether the node's health counts for the state of its zone. */
export const countsInZone = ({ metadata }: Node): boolean =>
  metadata.labels?.['node.kubernetes.io/exclude-disruption'] === undefined

/** As upstream, a deprecated label takes precedence. */
export function zoneOf({ metadata: { labels = {} } }: Node): string {
  const region = labels['failure-domain.beta.kubernetes.io/region'] ?? labels['topology.kubernetes.io/region'] ?? ''
  const zone = labels['failure-domain.beta.kubernetes.io/zone'] ?? labels['topology.kubernetes.io/zone'] ?? ''
  return region === '' && zone === '' ? '' : `${region}:\u0000:${zone}`
}

/**
 * Returns how many nodes per second may have their pods evicted in a zone. The rate is zero if all zones are fully
 * disrupted, because the problem is then more likely in the control plane.
 */
export function evictionsPerSecond(
  state: ZoneState,
  allZonesDisrupted: boolean,
  nodes: number,
  options: {
    readonly nodeEvictionRate: number
    readonly secondaryNodeEvictionRate: number
    readonly largeClusterSizeThreshold: number
  }
): number {
  if (allZonesDisrupted) return 0
  if (state !== 'PartialDisruption') return options.nodeEvictionRate
  return nodes > options.largeClusterSizeThreshold ? options.secondaryNodeEvictionRate : 0
}
