// Records in the cluster's history that a PodDisruptionBudget has kept a pod from being evicted, so that `kabuki why`
// can say why a drain hangs. Clients retry every few seconds, so each pod gets at most one record a minute.

import { formatCount } from '../../../runtime/std/index.js'
import type { Pod, PodDisruptionBudget } from '../../kinds/index.js'
import { findCondition, historyNameOf } from '../../object/index.js'
import type { ServerContext } from '../context/actor-protocol.js'

const intervalMs = 60_000
/** Beyond this number of pods in one interval, refusals are not recorded. */
const podsMax = 1_000

/** For each API server, when it last recorded a refusal for each pod, oldest first. */
const recordedAtMs = new WeakMap<ServerContext, Map<string | undefined, number>>()

/** `budgets` are those that select the pod. */
export function recordRefusedEviction(ctx: ServerContext, pod: Pod, budgets: readonly PodDisruptionBudget[]): void {
  if (!ctx.keepsHistory) return
  const recent = recordedAtMs.getOrInsertComputed(ctx, () => new Map())
  for (const [uid, atMs] of recent) {
    if (Math.abs(ctx.clusterMs - atMs) < intervalMs) break
    recent.delete(uid)
  }
  if (recent.has(pod.metadata.uid) || recent.size >= podsMax) return
  recent.set(pod.metadata.uid, ctx.clusterMs)
  const causes = budgets
    .slice(0, 2)
    .map(
      ({ metadata }) => ({ type: 'state', revision: Number(metadata.resourceVersion ?? 0), aspects: ['spec'] }) as const
    )
  const name = historyNameOf({ apiVersion: 'v1', kind: 'Pod', metadata: pod.metadata })
  ctx.recordDecision(name, 'refused to evict {}', { reason: describeBudgets(budgets), causes })
}

export function describeBudgets([budget, second]: readonly PodDisruptionBudget[]): string {
  const { metadata, status } = budget as PodDisruptionBudget
  if (second !== undefined)
    return `the PodDisruptionBudgets ${metadata.name} and ${second.metadata.name} both selected it`
  const name = `PodDisruptionBudget ${metadata.name}`
  if (status === undefined || (status.observedGeneration ?? 0) < (metadata.generation ?? 0))
    return `disruption-controller had not processed ${name} yet`
  // The counts are then left over from an earlier sync.
  if (findCondition(status.conditions, 'DisruptionAllowed')?.reason === 'SyncFailed')
    return `disruption-controller could not count the pods of ${name}`
  if (status.currentHealthy > status.desiredHealthy || status.desiredHealthy === 0)
    return `${name} allowed no more disruptions`
  return `${name} needed ${formatCount(status.desiredHealthy, 'healthy pod')} and had ${status.currentHealthy}`
}
