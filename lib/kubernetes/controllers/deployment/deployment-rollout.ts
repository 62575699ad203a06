// A `Rollout` performs one sync of a Deployment and its ReplicaSets. This file makes the API calls. The decisions are
// in `deployment-plan.ts` and `deployment-status.ts`.

import type { Flow } from '../../../runtime/actor/index.js'
import {
  type EventRecorder,
  type Hold,
  isNamespaceTerminating,
  nameInSentence,
  resources,
  type WorkQueue,
  withoutRejectedName
} from '../../client/index.js'
import type { Deployment, DeploymentStatus, Pod, ReplicaSet } from '../../kinds/index.js'
import {
  apiVersionOf,
  controllerReference,
  findCondition,
  isControlledBy,
  objectKey,
  semanticEqual,
  templatesEqual
} from '../../object/index.js'
import type { ControllerScope, ReconcileResult } from '../controller-framework.js'
import { planAdoption } from '../pods/adoption.js'
import { byCreation } from '../pods/pod-status-predicates.js'
import { hashLabel, sameTemplate, templateHash, withoutHashLabel } from '../pods/template-hash.js'
import { isMarkedEquivalent, markIfLegacyEquivalent } from '../pods/template-upgrade-compatibility.js'
import { holdOfFailedRequest, type Why } from '../reasons.js'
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
  type ScaleOperation,
  sizeOf
} from './deployment-plan.js'
import {
  explainCleanup,
  explainMissedDeadline,
  explainNewReplicaSet,
  explainResize,
  explainRolloutStep,
  holdOfRollout,
  type RolloutState
} from './deployment-reasons.js'
import {
  calculateBaseStatus,
  calculateRolloutStatus,
  hasProgressDeadline,
  isComplete,
  pausedCondition,
  progressingCondition,
  timeUntilDeadlineMs,
  withCondition,
  withTerminatingReplicas
} from './deployment-status.js'

/**
 * Thrown when an API request fails or a ReplicaSet name is taken. It aborts the current sync, and the Deployment is
 * retried later.
 */
class SyncAbortedError extends Error {}

const nameLengthMax = 253

const progressingReason = {
  created: 'NewReplicaSetCreated',
  found: 'FoundNewReplicaSet',
  failed: 'ReplicaSetCreateError'
} as const

const isOverdue = (status: DeploymentStatus | undefined): boolean =>
  findCondition(status?.conditions, 'Progressing')?.reason === 'ProgressDeadlineExceeded'

export class Rollout {
  readonly #scope: ControllerScope
  readonly #recorder: EventRecorder
  readonly #queue: WorkQueue
  #deployment: Deployment
  #replicaSets: ReplicaSet[]
  /** The request that has aborted this sync. */
  #failure: Hold | undefined

  constructor(
    scope: ControllerScope,
    recorder: EventRecorder,
    queue: WorkQueue,
    deployment: Deployment,
    replicaSets: readonly ReplicaSet[]
  ) {
    this.#scope = scope
    this.#recorder = recorder
    this.#queue = queue
    this.#deployment = deployment
    this.#replicaSets = [...replicaSets]
  }

  *sync(arePodsGone: (replicaSets: readonly ReplicaSet[]) => boolean): Flow<ReconcileResult> {
    try {
      yield* this.#keepLegacyRevision()
      const condition = pausedCondition(this.#deployment, this.#scope.ctx.clusterMs)
      if (condition !== undefined)
        yield* this.#setStatus({ conditions: withCondition(this.#deployment.status?.conditions, condition) })
      if (this.#deployment.spec.paused === true || isScalingEvent(this.#deployment, this.#replicaSets))
        yield* this.#resize()
      else if (this.#deployment.spec.strategy?.type === 'Recreate') yield* this.#recreate(arePodsGone)
      else yield* this.#rollingUpdate()
      return 'done'
    } catch (error) {
      if (error instanceof SyncAbortedError) return 'retry'
      throw error
    }
  }

  *syncStatusOnly(): Flow<ReconcileResult> {
    try {
      yield* this.#syncRevision(false)
      yield* this.#syncCounts()
      return 'done'
    } catch (error) {
      if (error instanceof SyncAbortedError) return 'retry'
      throw error
    }
  }

  /** Returns what the rollout is waiting for after `sync`. */
  findHold(findRunningPod: (replicaSets: readonly ReplicaSet[]) => Pod | undefined): Hold | undefined {
    if (this.#failure !== undefined) return this.#failure
    return this.#scope.ctx.keepsHistory ? holdOfRollout(this.#state(), findRunningPod) : undefined
  }

  #state(): RolloutState {
    return { deployment: this.#deployment, newest: this.#findNewReplicaSet(), old: this.#findOldReplicaSets() }
  }

  // Strategies --------------------------------------------------------------------------------------

  *#resize(): Flow<void> {
    yield* this.#syncRevision(false)
    for (const scaling of planScale(this.#deployment, this.#findNewReplicaSet(), this.#findOldReplicaSets()))
      yield* this.#scale(scaling, explainResize)
    if (this.#deployment.spec.paused === true) yield* this.#cleanup()
    yield* this.#syncCounts()
  }

  *#rollingUpdate(): Flow<void> {
    const newest = yield* this.#syncRevision(true)
    if (newest === undefined) return
    const steps = planRollingUpdate(this.#deployment, newest, this.#findOldReplicaSets())
    for (const scaling of steps) yield* this.#scale(scaling, explainRolloutStep)
    if (steps.length === 0 && isComplete(this.#deployment, this.#deployment.status ?? {})) yield* this.#cleanup()
    yield* this.#syncRolloutStatus()
  }

  *#recreate(arePodsGone: (replicaSets: readonly ReplicaSet[]) => boolean): Flow<void> {
    yield* this.#syncRevision(false)
    const activeOld = this.#findOldReplicaSets().filter(isActive)
    for (const replicaSet of activeOld) yield* this.#scale({ replicaSet, replicas: 0 }, explainRolloutStep)
    if (
      activeOld.length === 0 &&
      this.#findOldReplicaSets().every(({ status }) => (status?.replicas ?? 0) === 0) &&
      arePodsGone(this.#findOldReplicaSets())
    ) {
      const newest = this.#findNewReplicaSet() ?? (yield* this.#syncRevision(true))
      if (newest === undefined) return
      yield* this.#scale({ replicaSet: newest, replicas: this.#deployment.spec.replicas ?? 1 }, explainRolloutStep)
      if (isComplete(this.#deployment, this.#deployment.status ?? {})) yield* this.#cleanup()
    }
    yield* this.#syncRolloutStatus()
  }

  // Replica sets ------------------------------------------------------------------------------------

  /**
   * Returns the ReplicaSet that matches the Deployment's template. If several match, the oldest is preferred so that
   * every sync picks the same one.
   */
  #findNewReplicaSet(): ReplicaSet | undefined {
    const { template } = this.#deployment.spec
    const matching = this.#replicaSets.filter(
      candidate =>
        sameTemplate(candidate.spec.template, template) ||
        isMarkedEquivalent(candidate, candidate.spec.template, template)
    )
    if (matching.length < 2) return matching[0]
    // Earlier kabuki releases created separate ReplicaSets for templates that differed only in how a quantity was
    // written.
    matching.sort(byCreation)
    return (
      matching.find(({ spec }) =>
        templatesEqual(withoutHashLabel(spec.template), withoutHashLabel(template), 'legacy')
      ) ?? matching[0]
    )
  }

  /**
   * Avoids a needless rollout after a kabuki upgrade. If the status reports updated pods but no ReplicaSet matches the
   * template, an earlier release considered the latest ReplicaSet a match. That ReplicaSet is then annotated as
   * current.
   */
  *#keepLegacyRevision(): Flow<void> {
    const deployment = this.#deployment
    if (!deployment.status?.updatedReplicas || this.#findNewReplicaSet() !== undefined) return
    const latest = this.#replicaSets.find(
      candidate => annotationsOf(candidate)[revisionAnnotation] === annotationsOf(deployment)[revisionAnnotation]
    )
    const annotated = latest && markIfLegacyEquivalent(latest, latest.spec.template, deployment)
    if (annotated !== undefined) yield* this.#updateReplicaSet(annotated)
  }

  #findOldReplicaSets(): ReplicaSet[] {
    const newest = this.#findNewReplicaSet()
    return this.#replicaSets.filter(candidate => candidate.metadata.uid !== newest?.metadata.uid)
  }

  /**
   * Updates the revision and annotations of the new ReplicaSet and of the Deployment. A missing ReplicaSet is created
   * only if `createIfMissing` is true.
   */
  *#syncRevision(createIfMissing: boolean): Flow<ReplicaSet | undefined> {
    const existing = this.#findNewReplicaSet()
    const revision = maxRevision(this.#findOldReplicaSets()) + 1n
    if (existing !== undefined) return yield* this.#syncExistingRevision(existing, revision)
    return createIfMissing ? yield* this.#createReplicaSet(revision) : undefined
  }

  *#syncExistingRevision(existing: ReplicaSet, revision: bigint): Flow<ReplicaSet> {
    const annotations = newReplicaSetAnnotations(this.#deployment, annotationsOf(existing), revision, true)
    const { minReadySeconds } = this.#deployment.spec
    let newest = existing
    if (
      !semanticEqual(annotations, annotationsOf(existing)) ||
      (minReadySeconds ?? 0) !== (existing.spec.minReadySeconds ?? 0)
    ) {
      const spec = { ...existing.spec, minReadySeconds: minReadySeconds ?? 0 }
      newest = yield* this.#updateReplicaSet({ ...existing, metadata: { ...existing.metadata, annotations }, spec })
    }
    const message = `Found new replica set "${newest.metadata.name}"`
    const isNew = findCondition(this.#deployment.status?.conditions, 'Progressing') === undefined
    yield* this.#recordRevision(
      newest,
      isNew ? progressingCondition('True', progressingReason.found, message, this.#scope.ctx.clusterMs) : undefined
    )
    return newest
  }

  *#createReplicaSet(revision: bigint): Flow<ReplicaSet | undefined> {
    const { client, ctx } = this.#scope
    const desired = this.#buildReplicaSet(revision)
    const name = desired.metadata.name as string
    const result = yield* this.#scope.because(
      explainNewReplicaSet(this.#state(), desired),
      client.create(resources.replicaSets, desired)
    )
    let newest: ReplicaSet
    if (result.ok) {
      newest = result.value
      const size = sizeOf(newest)
      if (size > 0) this.#recordEvent('ScalingReplicaSet', `Scaled up replica set ${name} from 0 to ${size}`)
    } else if (result.error.reason === 'AlreadyExists') newest = yield* this.#handleNameCollision(name)
    else {
      if (isNamespaceTerminating(result.error)) return undefined
      this.#failure = holdOfFailedRequest('cannot create a ReplicaSet for {}', result.error)
      const message = `Failed to create new replica set "${name}": ${result.error.message}`
      this.#recorder.event(this.#deployment, 'Warning', progressingReason.failed, message)
      if (hasProgressDeadline(this.#deployment)) {
        const condition = progressingCondition('False', progressingReason.failed, message, ctx.clusterMs)
        const conditions = withCondition(this.#deployment.status?.conditions, condition)
        const reason = `it could not create a ReplicaSet: ${withoutRejectedName(result.error.message)}`
        const causes = [...ctx.attribution.causes, ...(result.error.causes ?? [])]
        yield* this.#scope.because({ reason, causes }, this.#setStatus({ conditions }))
      }
      throw new SyncAbortedError()
    }
    this.#replicaSets.push(newest)
    const condition = progressingCondition(
      'True',
      progressingReason.created,
      `Created new replica set "${name}"`,
      ctx.clusterMs
    )
    yield* this.#recordRevision(newest, result.ok ? condition : undefined)
    return newest
  }

  #buildReplicaSet(revision: bigint): ReplicaSet {
    const deployment = this.#deployment
    const { template, selector, replicas = 1, minReadySeconds } = deployment.spec
    const hash = templateHash(template, deployment.status?.collisionCount)
    const labels = { ...template.metadata?.labels, [hashLabel]: hash }
    return {
      apiVersion: apiVersionOf(resources.replicaSets),
      kind: 'ReplicaSet',
      metadata: {
        name: `${deployment.metadata.name?.slice(0, nameLengthMax - hash.length - 1)}-${hash}`,
        namespace: deployment.metadata.namespace ?? '',
        labels,
        annotations: newReplicaSetAnnotations(deployment, {}, revision, false),
        ownerReferences: [{ ...controllerReference(deployment), apiVersion: 'apps/v1', kind: 'Deployment' }]
      },
      spec: {
        replicas: replicas === 0 ? 0 : newReplicaSetSize(deployment, this.#replicaSets, 0),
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
  *#handleNameCollision(name: string): Flow<ReplicaSet> {
    const found = yield* this.#scope.client.get(resources.replicaSets, {
      namespace: this.#deployment.metadata.namespace,
      name
    })
    if (!found.ok) throw new SyncAbortedError()
    const { template } = this.#deployment.spec
    if (isControlledBy(found.value, this.#deployment) && sameTemplate(found.value.spec.template, template))
      return found.value
    if (planAdoption(this.#deployment, [found.value]).adopt.length > 0) throw new SyncAbortedError()
    yield* this.#setStatus({ collisionCount: (this.#deployment.status?.collisionCount ?? 0) + 1 })
    throw new SyncAbortedError()
  }

  // The revision annotation and the condition need only one write, because a status update may also change annotations.
  *#recordRevision(newest: ReplicaSet, condition: ReturnType<typeof progressingCondition> | undefined): Flow<void> {
    const { metadata, status } = this.#deployment
    const revision = annotationsOf(newest)[revisionAnnotation]
    const conditions =
      condition !== undefined && hasProgressDeadline(this.#deployment)
        ? withCondition(status?.conditions, condition)
        : undefined
    const isRecorded = revision === undefined || annotationsOf(this.#deployment)[revisionAnnotation] === revision
    if (isRecorded && conditions === undefined) return
    if (!isRecorded) {
      const annotations = { ...annotationsOf(this.#deployment), [revisionAnnotation]: revision }
      this.#deployment = { ...this.#deployment, metadata: { ...metadata, annotations } }
    }
    yield* this.#setStatus(conditions === undefined ? {} : { conditions })
  }

  *#scale(scaling: ScaleOperation, explain: (state: RolloutState, scaling: ScaleOperation) => Why): Flow<void> {
    const { replicaSet, replicas } = scaling
    const annotations = { ...annotationsOf(replicaSet), ...sizeAnnotations(this.#deployment) }
    const oldReplicas = sizeOf(replicaSet)
    if (replicas === oldReplicas && semanticEqual(annotations, annotationsOf(replicaSet))) return
    const { metadata, spec } = replicaSet
    const scaled = { ...replicaSet, metadata: { ...metadata, annotations }, spec: { ...spec, replicas } }
    yield* this.#scope.because(
      replicas === oldReplicas ? {} : explain(this.#state(), scaling),
      this.#updateReplicaSet(scaled)
    )
    if (replicas === oldReplicas) return
    const direction = replicas > oldReplicas ? 'up' : 'down'
    this.#recordEvent(
      'ScalingReplicaSet',
      `Scaled ${direction} replica set ${metadata.name} from ${oldReplicas} to ${replicas}`
    )
  }

  *#updateReplicaSet(replicaSet: ReplicaSet): Flow<ReplicaSet> {
    const result = yield* this.#scope.client.update(resources.replicaSets, replicaSet)
    // After a conflict, the next sync succeeds with the latest version.
    if (!result.ok && result.error.reason !== 'Conflict')
      this.#failure = holdOfFailedRequest(`cannot update ${nameInSentence(replicaSet)}`, result.error)
    if (!result.ok) throw new SyncAbortedError()
    this.#replicaSets = this.#replicaSets.map(candidate =>
      candidate.metadata.uid === result.value.metadata.uid ? result.value : candidate
    )
    return result.value
  }

  *#cleanup(): Flow<void> {
    for (const replicaSet of planCleanup(this.#deployment, this.#findOldReplicaSets(), revisionOf)) {
      const deletion = this.#scope.client.delete(resources.replicaSets, replicaSet.metadata)
      const result = yield* this.#scope.because(explainCleanup(this.#state()), deletion)
      if (!result.ok && result.error.reason !== 'NotFound') throw new SyncAbortedError()
      this.#replicaSets = this.#replicaSets.filter(candidate => candidate !== replicaSet)
    }
  }

  // Status ------------------------------------------------------------------------------------------

  *#syncCounts(): Flow<void> {
    const { ctx, gates } = this.#scope
    const status = withTerminatingReplicas(
      calculateBaseStatus(this.#deployment, this.#replicaSets, this.#findNewReplicaSet(), ctx.clusterMs),
      this.#replicaSets,
      gates
    )
    if (!semanticEqual(status, this.#deployment.status ?? {})) yield* this.#setStatus(status)
  }

  *#syncRolloutStatus(): Flow<void> {
    const { ctx, gates } = this.#scope
    const status = withTerminatingReplicas(
      calculateRolloutStatus(this.#deployment, this.#replicaSets, this.#findNewReplicaSet(), ctx.clusterMs),
      this.#replicaSets,
      gates
    )
    const why = isOverdue(status) && !isOverdue(this.#deployment.status) ? explainMissedDeadline(this.#deployment) : {}
    if (!semanticEqual(status, this.#deployment.status ?? {})) yield* this.#scope.because(why, this.#setStatus(status))
    const afterMs = timeUntilDeadlineMs(this.#deployment, status, ctx.clusterMs)
    if (afterMs !== undefined)
      this.#scope.addPeriodic(this.#queue, objectKey(this.#deployment.metadata), afterMs, 'cluster')
  }

  *#setStatus(status: DeploymentStatus): Flow<void> {
    const next = { ...this.#deployment, status: { ...this.#deployment.status, ...status } }
    for (const count of [
      'replicas',
      'updatedReplicas',
      'readyReplicas',
      'availableReplicas',
      'unavailableReplicas'
    ] as const) {
      // A full status (one with `observedGeneration`) omits zero counts, so their old values must be removed. A partial
      // status leaves the other fields unchanged.
      if (status.observedGeneration !== undefined && status[count] === undefined) delete next.status[count]
    }
    const result = yield* this.#scope.client.updateStatus(resources.deployments, next)
    if (!result.ok) throw new SyncAbortedError()
    this.#deployment = result.value
  }

  #recordEvent(reason: string, message: string): void {
    this.#recorder.event(this.#deployment, 'Normal', reason, message)
  }
}
