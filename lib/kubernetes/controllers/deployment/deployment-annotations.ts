// Reads and writes the annotations that a Deployment sets on its ReplicaSets: the revision, and the desired and maximum
// replica counts.

import type { Deployment, ReplicaSet } from '../../kinds/index.js'
import { resolveRolloutBounds } from './rollout-bounds.js'

export const revisionAnnotation = 'deployment.kubernetes.io/revision'
export const revisionHistoryAnnotation = 'deployment.kubernetes.io/revision-history'
export const desiredReplicasAnnotation = 'deployment.kubernetes.io/desired-replicas'
export const maxReplicasAnnotation = 'deployment.kubernetes.io/max-replicas'

const annotationsToSkip: ReadonlySet<string> = new Set([
  'kubectl.kubernetes.io/last-applied-configuration',
  revisionAnnotation,
  revisionHistoryAnnotation,
  desiredReplicasAnnotation,
  maxReplicasAnnotation,
  'deprecated.deployment.rollback.to'
])
const historyCharactersMax = 2000

export const annotationsOf = (object: {
  readonly metadata: { readonly annotations?: Record<string, string> }
}): Record<string, string> => object.metadata.annotations ?? {}

export const revisionOf = (replicaSet: ReplicaSet): bigint => parseRevision(annotationsOf(replicaSet))

const parseRevision = ({ [revisionAnnotation]: text = '' }: Record<string, string>): bigint =>
  /^\d{1,19}$/.test(text) ? BigInt(text) : 0n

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
  return {
    [desiredReplicasAnnotation]: String(replicas),
    [maxReplicasAnnotation]: String(replicas + resolveRolloutBounds(deployment).maxSurge)
  }
}

export function desiredReplicasOf(replicaSet: ReplicaSet): number | undefined {
  return parseIntAnnotation(replicaSet, desiredReplicasAnnotation)
}

export function maxReplicasOf(replicaSet: ReplicaSet): number | undefined {
  return parseIntAnnotation(replicaSet, maxReplicasAnnotation)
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
  for (const [name, value] of Object.entries(annotationsOf(deployment)))
    if (!annotationsToSkip.has(name)) next[name] = value
  const oldRevision = old[revisionAnnotation]
  if (oldRevision === undefined || parseRevision(old) < revision) {
    next[revisionAnnotation] = String(revision)
    if (exists && oldRevision !== undefined)
      next[revisionHistoryAnnotation] = appendToRevisionHistory(old[revisionHistoryAnnotation], oldRevision)
  }
  if (!exists) Object.assign(next, sizeAnnotations(deployment))
  return next
}

function appendToRevisionHistory(old: string | undefined, revision: string): string {
  const revisions = (old ?? '') === '' ? [revision] : [...(old as string).split(','), revision]
  while (revisions.length > 1 && revisions.join(',').length > historyCharactersMax) revisions.shift()
  return revisions.join(',')
}

function parseIntAnnotation(replicaSet: ReplicaSet, name: string): number | undefined {
  const text = annotationsOf(replicaSet)[name]
  return text !== undefined && /^\d+$/.test(text) ? Number(text) : undefined
}
