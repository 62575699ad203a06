// Stores the pod template history of a StatefulSet or DaemonSet as ControllerRevisions. Each revision holds a strategic
// merge patch that restores its template. `kubectl rollout history` lists the revisions, and `kubectl rollout undo`
// applies one.
//
// Each template has exactly one revision, and the latest template has the highest revision number (upstream's
// pkg/controller/history).

import type { Flow } from '../../../runtime/actor/index.js'
import {
  type ApiError,
  type Informer,
  indexers,
  nameInSentence,
  type Resource,
  resources,
  type WorkQueue
} from '../../client/index.js'
import type { ControllerRevision, PodTemplateSpec } from '../../kinds/index.js'
import {
  type ApiObject,
  apiVersionOf,
  controllerOf,
  controllerReference,
  isBeingDeleted,
  type LabelSelector,
  matchesLabels,
  objectKey,
  selectorOf,
  templatesEqual,
  withSortedKeys
} from '../../object/index.js'
import type { ControllerScope } from '../controller-framework.js'
import { holdOfFailedRequest } from '../reasons.js'
import { applyAdoptionPlan, planAdoption } from './adoption.js'
import { byCreation } from './pod-status-predicates.js'
import { templateHash } from './template-hash.js'
import { isMarkedEquivalent, markIfLegacyEquivalent } from './template-upgrade-compatibility.js'

export interface RevisionOwner extends ApiObject {
  readonly spec: {
    readonly selector: LabelSelector
    readonly template: PodTemplateSpec
    readonly revisionHistoryLimit?: number
  }
  readonly status?: { readonly collisionCount?: number; readonly observedGeneration?: number }
}

export interface CurrentRevision {
  readonly revision: ControllerRevision
  readonly collisionCount: number | undefined
}

const collisionsMax = 10
// Limits the length of the owner's name within a revision name. Upstream has the same limit.
const namePrefixLengthMax = 223

export class RevisionHistory<T extends RevisionOwner> {
  readonly informer: Informer<ControllerRevision>
  readonly #scope: ControllerScope
  readonly #resource: Resource<T>
  readonly #hashLabel: string

  /** `hashLabel` is the key of the label that holds a revision's hash. */
  constructor(scope: ControllerScope, resource: Resource<T>, hashLabel: string) {
    this.#scope = scope
    this.#resource = resource
    this.#hashLabel = hashLabel
    this.informer = scope.informer({
      resource: resources.controllerRevisions,
      indexers: { namespace: indexers.namespace }
    })
  }

  /**
   * Queues an owner when one of its revisions is updated or deleted, or when an orphan revision that it selects is
   * added. `owners` must be indexed by namespace.
   */
  enqueueOwnersOnChange(owners: Informer<T>, queue: WorkQueue): void {
    const enqueueOwners = (revision: ControllerRevision): void => {
      const { namespace = '', labels } = revision.metadata
      // Also queue owners that only select the revision. A recreated workload may use its predecessor's revision until
      // the garbage collector deletes it.
      for (const { metadata, spec } of owners.store.byIndex('namespace', namespace)) {
        if (controllerOf(revision)?.uid === metadata.uid || matchesLabels(selectorOf(spec.selector), labels))
          queue.add(objectKey(metadata))
      }
    }
    this.informer.addHandler({
      add: revision => (controllerOf(revision) === undefined ? enqueueOwners(revision) : undefined),
      update: (_, revision) => enqueueOwners(revision),
      delete: enqueueOwners
    })
  }

  /**
   * Adopts and releases revisions as needed, and returns the owner's revisions, lowest revision number first. Returns
   * undefined if the caller should retry.
   */
  *listOwned(owner: T): Flow<readonly ControllerRevision[] | undefined> {
    const inNamespace = this.informer.store.byIndex('namespace', owner.metadata.namespace ?? '')
    const owned = yield* applyAdoptionPlan(
      this.#scope,
      owner,
      this.#resource,
      resources.controllerRevisions,
      planAdoption(owner, inNamespace)
    )
    return owned?.sort((a, b) => a.revision - b.revision || byCreation(a, b))
  }

  /**
   * Returns the revision for the owner's current template, creating or renumbering it if necessary. Returns undefined
   * if the caller should retry.
   */
  *ensureCurrent(owner: T, revisions: readonly ControllerRevision[]): Flow<CurrentRevision | undefined> {
    const collisionCount = owner.status?.collisionCount
    const { matching, number } = planRevision(owner.spec.template, revisions)
    // Write nothing for a terminating owner. Its revisions may already be orphaned, so that a new workload of the same
    // name can adopt them along with the pods.
    if (isBeingDeleted(owner))
      return { revision: matching ?? this.#buildRevision(owner, number, collisionCount), collisionCount }
    if (matching?.revision === number) return { revision: matching, collisionCount }
    const latest = revisions.at(-1)
    const changed =
      matching === undefined
        ? latest && markIfLegacyEquivalent(latest, templateOf(latest), owner)
        : { ...matching, revision: number }
    if (changed === undefined) return yield* this.#create(owner, number, collisionCount)
    const updated = yield* this.#scope.client.update(resources.controllerRevisions, changed)
    return updated.ok ? { revision: updated.value, collisionCount } : this.#publishFailure(owner, updated.error)
  }

  /** The owner's sync ends here, so its earlier hold would otherwise remain. */
  #publishFailure(owner: T, error: ApiError): undefined {
    if (error.reason !== 'Conflict')
      this.#scope.holds.set(owner, holdOfFailedRequest('cannot write the ControllerRevision of {}', error))
  }

  *remove(owner: T, revisions: readonly ControllerRevision[]): Flow<boolean> {
    const reason = `no pod used it, and ${nameInSentence(owner)} had a revisionHistoryLimit of ${owner.spec.revisionHistoryLimit}`
    for (const { metadata } of revisions) {
      const result = yield* this.#scope.because(
        { reason },
        this.#scope.client.delete(resources.controllerRevisions, metadata)
      )
      if (!result.ok && result.error.reason !== 'NotFound') return false
    }
    return true
  }

  *#create(owner: T, number: number, collisions: number | undefined): Flow<CurrentRevision | undefined> {
    const { client } = this.#scope
    let collisionCount = collisions
    for (let attempts = 0; attempts < collisionsMax; attempts++) {
      const desired = this.#buildRevision(owner, number, collisionCount)
      const created = yield* client.create(resources.controllerRevisions, desired)
      if (created.ok) return { revision: created.value, collisionCount }
      if (created.error.reason !== 'AlreadyExists') return this.#publishFailure(owner, created.error)
      const found = yield* client.get(resources.controllerRevisions, desired.metadata)
      if (!found.ok) return undefined
      // Use a matching revision regardless of its owner. Creating one under a different name would replace all pods
      // that are labelled with this one.
      if (isRevisionOf(found.value, owner.spec.template)) return { revision: found.value, collisionCount }
      collisionCount = (collisionCount ?? 0) + 1
    }
    return undefined
  }

  #buildRevision(owner: T, revision: number, collisionCount: number | undefined): ControllerRevision {
    const { metadata, spec } = owner
    // A collision count of 0 must give the same hash as a missing count.
    const hash = templateHash(spec.template, collisionCount === 0 ? undefined : collisionCount)
    return {
      apiVersion: apiVersionOf(resources.controllerRevisions),
      kind: resources.controllerRevisions.kind,
      metadata: {
        name: `${(metadata.name ?? '').slice(0, namePrefixLengthMax)}-${hash}`,
        namespace: metadata.namespace ?? '',
        labels: { ...spec.template.metadata?.labels, [this.#hashLabel]: hash },
        ...(metadata.annotations === undefined ? {} : { annotations: metadata.annotations }),
        ownerReferences: [controllerReference(owner)]
      },
      // The keys are sorted because clients compare this data byte by byte with Go's JSON encoding of the template.
      data: withSortedKeys({ spec: { template: { ...spec.template, $patch: 'replace' } } }) as NonNullable<
        ControllerRevision['data']
      >,
      revision
    }
  }
}

/**
 * Returns the template's existing revision, if any, and the revision number that it should have. `revisions` must be
 * sorted by ascending revision number.
 */
export function planRevision(
  template: PodTemplateSpec,
  revisions: readonly ControllerRevision[]
): { readonly matching: ControllerRevision | undefined; readonly number: number } {
  const matching = revisions.findLast(candidate => isRevisionOf(candidate, template))
  const latest = revisions.at(-1)
  return {
    matching,
    number: matching !== undefined && matching === latest ? matching.revision : (latest?.revision ?? 0) + 1
  }
}

/**
 * Returns the revisions that exceed the history limit and that no pod uses, oldest first. `old` holds all revisions
 * that count towards the limit, in the same order.
 */
export function surplusRevisions(
  { spec: { revisionHistoryLimit: limit = -1 } }: RevisionOwner,
  old: readonly ControllerRevision[],
  isLive: (revision: ControllerRevision) => boolean = () => false
): readonly ControllerRevision[] {
  return limit < 0 ? [] : old.filter(revision => !isLive(revision)).slice(0, Math.max(0, old.length - limit))
}

export const isRevisionOf = (revision: ControllerRevision, template: PodTemplateSpec): boolean =>
  templatesEqual(templateOf(revision), template, 'serialized') ||
  isMarkedEquivalent(revision, templateOf(revision), template)

export function templateOf({ data }: ControllerRevision): PodTemplateSpec {
  // The data can have any shape, because any client can create a revision that a workload selects.
  const { $patch: _, ...template } =
    (data as { spec?: { template?: { $patch?: string } } } | undefined)?.spec?.template ?? {}
  return template as PodTemplateSpec
}
