// A `Rollout` performs one sync of a Deployment and its ReplicaSets. This file makes the API calls. The decisions are
// in `deployment-plan.ts` and `deployment-status.ts`.

import type { Flow } from '../../../runtime/actor/index.js'
import { isNamespaceTerminating, type Recorder, resources, type WorkQueue } from '../../client/index.js'
import type { Deployment, DeploymentStatus, ReplicaSet } from '../../kinds/index.js'
import {
  apiVersionOf,
  controllerReference,
  findCondition,
  isControlledBy,
  objectKey,
  semanticEqual,
  templatesEqual
} from '../../object/index.js'
import type { ControllerScope, Reconciled } from '../controller.js'
import { planClaim } from '../pods/claim.js'
import { notedAsCurrent, standsFor } from '../pods/legacy-template.js'
import { byCreation } from '../pods/pod-state.js'
import { hashLabel, sameTemplate, templateHash, withoutHash } from '../pods/template-hash.js'
import {
  annotationsOf,
  maxRevision,
  newReplicaSetAnnotations,
  revisionAnnotation,
  revisionOf,
  sizeAnnotations
} from './deployment-annotations.js'
import {
  isActive,
  isScalingEvent,
  newReplicaSetSize,
  planCleanup,
  planRollingUpdate,
  planScale,
  type Scaling,
  sizeOf
} from './deployment-plan.js'
import {
  countedStatus,
  deadlineAfterMs,
  hasProgressDeadline,
  isComplete,
  pausedCondition,
  progressing,
  rolloutStatus,
  withCondition,
  withTerminating
} from './deployment-status.js'

/** Thrown when a write fails. It aborts the current sync, and the Deployment is retried later. */
class GivenUp extends Error {}

const nameMax = 253

const progressingReason = { created: 'NewReplicaSetCreated', found: 'FoundNewReplicaSet', failed: 'ReplicaSetCreateError' } as const

export class Rollout {
  readonly #scope: ControllerScope
  readonly #recorder: Recorder
  readonly #queue: WorkQueue
  #deployment: Deployment
  #all: ReplicaSet[]

  constructor(scope: ControllerScope, recorder: Recorder, queue: WorkQueue, deployment: Deployment, replicaSets: readonly ReplicaSet[]) {
    this.#scope = scope
    this.#recorder = recorder
    this.#queue = queue
    this.#deployment = deployment
    this.#all = [...replicaSets]
  }

  *sync(podsGone: (replicaSets: readonly ReplicaSet[]) => boolean): Flow<Reconciled> {
    try {
      yield* this.#keepLegacyRevision()
      const condition = pausedCondition(this.#deployment, this.#scope.ctx.clusterMs)
      if (condition !== undefined) yield* this.#setStatus({ conditions: withCondition(this.#deployment.status?.conditions, condition) })
      if (this.#deployment.spec.paused === true || isScalingEvent(this.#deployment, this.#all)) yield* this.#resize()
      else if (this.#deployment.spec.strategy?.type === 'Recreate') yield* this.#recreate(podsGone)
      else yield* this.#roll()
      return 'done'
    } catch (error) {
      if (error instanceof GivenUp) return 'retry'
      throw error
    }
  }

  *syncStatusOnly(): Flow<Reconciled> {
    try {
      yield* this.#revise(false)
      yield* this.#syncCounts()
      return 'done'
    } catch (error) {
      if (error instanceof GivenUp) return 'retry'
      throw error
    }
  }

  // Strategies --------------------------------------------------------------------------------------

  *#resize(): Flow<void> {
    yield* this.#revise(false)
    for (const scaling of planScale(this.#deployment, this.#newest(), this.#old())) yield* this.#scale(scaling)
    if (this.#deployment.spec.paused === true) yield* this.#cleanup()
    yield* this.#syncCounts()
  }

  *#roll(): Flow<void> {
    const newest = yield* this.#revise(true)
    if (newest === undefined) return
    const steps = planRollingUpdate(this.#deployment, newest, this.#old())
    for (const scaling of steps) yield* this.#scale(scaling)
    if (steps.length === 0 && isComplete(this.#deployment, this.#deployment.status ?? {})) yield* this.#cleanup()
    yield* this.#syncRollout()
  }

  *#recreate(podsGone: (replicaSets: readonly ReplicaSet[]) => boolean): Flow<void> {
    yield* this.#revise(false)
    const down = this.#old().filter(isActive)
    for (const replicaSet of down) yield* this.#scale({ replicaSet, replicas: 0 })
    if (down.length === 0 && this.#old().every(({ status }) => (status?.replicas ?? 0) === 0) && podsGone(this.#old())) {
      const newest = this.#newest() ?? (yield* this.#revise(true))
      if (newest === undefined) return
      yield* this.#scale({ replicaSet: newest, replicas: this.#deployment.spec.replicas ?? 1 })
      if (isComplete(this.#deployment, this.#deployment.status ?? {})) yield* this.#cleanup()
    }
    yield* this.#syncRollout()
  }

  // Replica sets ------------------------------------------------------------------------------------

  /**
   * Returns the ReplicaSet that matches the Deployment's template. If several match, the oldest is preferred so that
   * every sync picks the same one.
   */
  #newest(): ReplicaSet | undefined {
    const { template } = this.#deployment.spec
    const same = this.#all.filter(one => sameTemplate(one.spec.template, template) || standsFor(one, one.spec.template, template))
    if (same.length < 2) return same[0]
    // Earlier kabuki releases created separate ReplicaSets for templates that differed only in how a quantity was written.
    same.sort(byCreation)
    return same.find(({ spec }) => templatesEqual(withoutHash(spec.template), withoutHash(template), 'legacy')) ?? same[0]
  }

  /**
   * Avoids a needless rollout after a kabuki upgrade. If the status reports updated pods but no ReplicaSet matches the
   * template, an earlier release considered the latest ReplicaSet a match. That ReplicaSet is then annotated as
   * current.
   */
  *#keepLegacyRevision(): Flow<void> {
    const deployment = this.#deployment
    if (!deployment.status?.updatedReplicas || this.#newest() !== undefined) return
    const latest = this.#all.find(one => annotationsOf(one)[revisionAnnotation] === annotationsOf(deployment)[revisionAnnotation])
    const noted = latest && notedAsCurrent(latest, latest.spec.template, deployment)
    if (noted !== undefined) yield* this.#update(noted)
  }

  #old(): ReplicaSet[] {
    const newest = this.#newest()
    return this.#all.filter(one => one.metadata.uid !== newest?.metadata.uid)
  }

  /**
   * Updates the revision and annotations of the new ReplicaSet and of the Deployment. A missing ReplicaSet is created
   * only if `create` is true.
   */
  *#revise(create: boolean): Flow<ReplicaSet | undefined> {
    const existing = this.#newest()
    const revision = maxRevision(this.#old()) + 1n
    if (existing !== undefined) return yield* this.#reviseExisting(existing, revision)
    return create ? yield* this.#create(revision) : undefined
  }

  *#reviseExisting(existing: ReplicaSet, revision: bigint): Flow<ReplicaSet> {
    const annotations = newReplicaSetAnnotations(this.#deployment, annotationsOf(existing), revision, true)
    const { minReadySeconds } = this.#deployment.spec
    let newest = existing
    if (!semanticEqual(annotations, annotationsOf(existing)) || (minReadySeconds ?? 0) !== (existing.spec.minReadySeconds ?? 0)) {
      const spec = { ...existing.spec, minReadySeconds: minReadySeconds ?? 0 }
      newest = yield* this.#update({ ...existing, metadata: { ...existing.metadata, annotations }, spec })
    }
    const message = `Found new replica set "${newest.metadata.name}"`
    const isNew = findCondition(this.#deployment.status?.conditions, 'Progressing') === undefined
    yield* this.#noteRevision(newest, isNew ? progressing('True', progressingReason.found, message, this.#scope.ctx.clusterMs) : undefined)
    return newest
  }

  *#create(revision: bigint): Flow<ReplicaSet | undefined> {
    const { client, ctx } = this.#scope
    const made = this.#compose(revision)
    const name = made.metadata.name as string
    const result = yield* client.create(resources.replicaSets, made)
    let newest: ReplicaSet
    if (result.ok) {
      newest = result.value
      const size = sizeOf(newest)
      if (size > 0) this.#event('ScalingReplicaSet', `Scaled up replica set ${name} from 0 to ${size}`)
    } else if (result.error.reason === 'AlreadyExists') newest = yield* this.#collided(name)
    else {
      if (isNamespaceTerminating(result.error)) return undefined
      const message = `Failed to create new replica set "${name}": ${result.error.message}`
      this.#recorder.event(this.#deployment, 'Warning', progressingReason.failed, message)
      if (hasProgressDeadline(this.#deployment)) {
        const condition = progressing('False', progressingReason.failed, message, ctx.clusterMs)
        yield* this.#setStatus({ conditions: withCondition(this.#deployment.status?.conditions, condition) })
      }
      throw new GivenUp()
    }
    this.#all.push(newest)
    const condition = progressing('True', progressingReason.created, `Created new replica set "${name}"`, ctx.clusterMs)
    yield* this.#noteRevision(newest, result.ok ? condition : undefined)
    return newest
  }

  #compose(revision: bigint): ReplicaSet {
    const deployment = this.#deployment
    const { template, selector, replicas = 1, minReadySeconds } = deployment.spec
    const hash = templateHash(template, deployment.status?.collisionCount)
    const labels = { ...template.metadata?.labels, [hashLabel]: hash }
    return {
      apiVersion: apiVersionOf(resources.replicaSets),
      kind: 'ReplicaSet',
      metadata: {
        name: `${deployment.metadata.name?.slice(0, nameMax - hash.length - 1)}-${hash}`,
        namespace: deployment.metadata.namespace ?? '',
        labels,
        annotations: newReplicaSetAnnotations(deployment, {}, revision, false),
        ownerReferences: [{ ...controllerReference(deployment), apiVersion: 'apps/v1', kind: 'Deployment' }]
      },
      spec: {
        replicas: replicas === 0 ? 0 : newReplicaSetSize(deployment, this.#all, 0),
        ...(minReadySeconds === undefined ? {} : { minReadySeconds }),
        selector: { ...selector, matchLabels: { ...selector.matchLabels, [hashLabel]: hash } },
        template: { ...template, metadata: { ...template.metadata, labels } }
      }
    }
  }

  /**
   * Handles a ReplicaSet name that is already taken. If this Deployment created that ReplicaSet and the cache has not
   * caught up, it is returned. A matching orphan is adopted in the next sync. Otherwise `collisionCount` is incremented
   * to change the hash.
   */
  *#collided(name: string): Flow<ReplicaSet> {
    const found = yield* this.#scope.client.get(resources.replicaSets, { namespace: this.#deployment.metadata.namespace, name })
    if (!found.ok) throw new GivenUp()
    const { template } = this.#deployment.spec
    if (isControlledBy(found.value, this.#deployment) && sameTemplate(found.value.spec.template, template)) return found.value
    if (planClaim(this.#deployment, [found.value]).adopt.length > 0) throw new GivenUp()
    yield* this.#setStatus({ collisionCount: (this.#deployment.status?.collisionCount ?? 0) + 1 })
    throw new GivenUp()
  }

  // The revision annotation and the condition need only one write, because a status update may also change annotations.
  *#noteRevision(newest: ReplicaSet, condition: ReturnType<typeof progressing> | undefined): Flow<void> {
    const { metadata, status } = this.#deployment
    const revision = annotationsOf(newest)[revisionAnnotation]
    const conditions =
      condition !== undefined && hasProgressDeadline(this.#deployment) ? withCondition(status?.conditions, condition) : undefined
    const isNoted = revision === undefined || annotationsOf(this.#deployment)[revisionAnnotation] === revision
    if (isNoted && conditions === undefined) return
    if (!isNoted) {
      const annotations = { ...annotationsOf(this.#deployment), [revisionAnnotation]: revision }
      this.#deployment = { ...this.#deployment, metadata: { ...metadata, annotations } }
    }
    yield* this.#setStatus(conditions === undefined ? {} : { conditions })
  }

  *#scale({ replicaSet, replicas }: Scaling): Flow<void> {
    const annotations = { ...annotationsOf(replicaSet), ...sizeAnnotations(this.#deployment) }
    const before = sizeOf(replicaSet)
    if (replicas === before && semanticEqual(annotations, annotationsOf(replicaSet))) return
    const { metadata, spec } = replicaSet
    yield* this.#update({ ...replicaSet, metadata: { ...metadata, annotations }, spec: { ...spec, replicas } })
    if (replicas === before) return
    const way = replicas > before ? 'up' : 'down'
    this.#event('ScalingReplicaSet', `Scaled ${way} replica set ${metadata.name} from ${before} to ${replicas}`)
  }

  *#update(replicaSet: ReplicaSet): Flow<ReplicaSet> {
    const result = yield* this.#scope.client.update(resources.replicaSets, replicaSet)
    if (!result.ok) throw new GivenUp()
    this.#all = this.#all.map(one => (one.metadata.uid === result.value.metadata.uid ? result.value : one))
    return result.value
  }

  *#cleanup(): Flow<void> {
    for (const replicaSet of planCleanup(this.#deployment, this.#old(), revisionOf)) {
      const result = yield* this.#scope.client.delete(resources.replicaSets, replicaSet.metadata)
      if (!result.ok && result.error.reason !== 'NotFound') throw new GivenUp()
      this.#all = this.#all.filter(one => one !== replicaSet)
    }
  }

  // Status ------------------------------------------------------------------------------------------

  *#syncCounts(): Flow<void> {
    const { ctx, gates } = this.#scope
    const status = withTerminating(countedStatus(this.#deployment, this.#all, this.#newest(), ctx.clusterMs), this.#all, gates)
    if (!semanticEqual(status, this.#deployment.status ?? {})) yield* this.#setStatus(status)
  }

  *#syncRollout(): Flow<void> {
    const { ctx, gates } = this.#scope
    const status = withTerminating(rolloutStatus(this.#deployment, this.#all, this.#newest(), ctx.clusterMs), this.#all, gates)
    if (!semanticEqual(status, this.#deployment.status ?? {})) yield* this.#setStatus(status)
    const afterMs = deadlineAfterMs(this.#deployment, status, ctx.clusterMs)
    if (afterMs !== undefined) this.#queue.addAfter(objectKey(this.#deployment.metadata), afterMs, 'cluster')
  }

  *#setStatus(status: DeploymentStatus): Flow<void> {
    const next = { ...this.#deployment, status: { ...this.#deployment.status, ...status } }
    for (const count of ['replicas', 'updatedReplicas', 'readyReplicas', 'availableReplicas', 'unavailableReplicas'] as const) {
      // A full status (one with `observedGeneration`) omits zero counts, so their old values must be removed. A partial
      // status leaves the other fields unchanged.
      if (status.observedGeneration !== undefined && status[count] === undefined) delete next.status[count]
    }
    const result = yield* this.#scope.client.updateStatus(resources.deployments, next)
    if (!result.ok) throw new GivenUp()
    this.#deployment = result.value
  }

  #event(reason: string, message: string): void {
    this.#recorder.event(this.#deployment, 'Normal', reason, message)
  }
}
