// Reads and writes the annotations that a Deployment sets on its ReplicaSets: the revision, and the desired and maximum replica counts.

import type { Deployment, ReplicaSet } from '../../kinds/index.js'
import { resolveBounds } from './rollout-bounds.js'

export const revisionAnnotation = 'deployment.kubernetes.io/revision'
export const revisionHistoryAnnotation = 'deployment.kubernetes.io/revision-history'
export const desiredAnnotation = 'deployment.kubernetes.io/desired-replicas'
export const maxAnnotation = 'deployment.kubernetes.io/max-replicas'

const notCopied: ReadonlySet<string> = new Set([
  'kubectl.kubernetes.io/last-applied-configuration',
  revisionAnnotation,
  revisionHistoryAnnotation,
  desiredAnnotation,
  maxAnnotation,
  'deprecated.deployment.rollback.to'
])
const historyCharactersMax = 2000

export const annotationsOf = (object: { readonly metadata: { readonly annotations?: Record<string, string> } }): Record<string, string> =>
  object.metadata.annotations ?? {}

export const revisionOf = (replicaSet: ReplicaSet): bigint => revisionIn(annotationsOf(replicaSet))

const revisionIn = ({ [revisionAnnotation]: text = '' }: Record<string, string>): bigint => (/^\d{1,19}$/.test(text) ? BigInt(text) : 0n)

export const maxRevision = (replicaSets: readonly ReplicaSet[]): bigint =>
  replicaSets
    .map(revisionOf)
    .sort((a, b) => (a < b ? -1 : 1))
    .at(-1) ?? 0n

/**
 * Returns the annotations that record the Deployment's size on a ReplicaSet. The controller uses them later to
 * distinguish a scaling event from a rollout.
 */
export function sizeAnnotations(deployment: Deployment): Record<string, string> {
  const replicas = deployment.spec.replicas ?? 1
  return { [desiredAnnotation]: String(replicas), [maxAnnotation]: String(replicas + resolveBounds(deployment).maxSurge) }
}

export function desiredReplicasOf(replicaSet: ReplicaSet): number | undefined {
  return numberAt(replicaSet, desiredAnnotation)
}

export function maxReplicasOf(replicaSet: ReplicaSet): number | undefined {
  return numberAt(replicaSet, maxAnnotation)
}

/**
 * Returns the annotations for the ReplicaSet that matches the Deployment's template. They include the Deployment's own
 * annotations and the revision, which never decreases. The ReplicaSet's previous revision is appended to its revision
 * history.
 */
export function newReplicaSetAnnotations(
  deployment: Deployment,
  old: Record<string, string>,
  revision: bigint,
  exists: boolean
): Record<string, string> {
  const next = { ...old }
  for (const [name, value] of Object.entries(annotationsOf(deployment))) if (!notCopied.has(name)) next[name] = value
  const before = old[revisionAnnotation]
  if (before === undefined || revisionIn(old) < revision) {
    next[revisionAnnotation] = String(revision)
    if (exists && before !== undefined) next[revisionHistoryAnnotation] = history(old[revisionHistoryAnnotation], before)
  }
  if (!exists) Object.assign(next, sizeAnnotations(deployment))
  return next
}

function history(old: string | undefined, revision: string): string {
  const all = (old ?? '') === '' ? [revision] : [...(old as string).split(','), revision]
  while (all.length > 1 && all.join(',').length > historyCharactersMax) all.shift()
  return all.join(',')
}

function numberAt(replicaSet: ReplicaSet, name: string): number | undefined {
  const text = annotationsOf(replicaSet)[name]
  return text !== undefined && /^\d+$/.test(text) ? Number(text) : undefined
}
