// The ResourceClaim controller (Dynamic Resource Allocation) creates claims for pods that reference a claim template.
// It also releases the devices of pods that have finished.

import type { Flow } from '../../../runtime/actor/index.js'
import { type EventRecorder, indexers, resources } from '../../client/index.js'
import { deleteProtectionFinalizer, type PodClaim, podClaimsOf } from '../../devices/index.js'
import type { Pod, ResourceClaim } from '../../kinds/index.js'
import { objectKey } from '../../object/index.js'
import type { ControllerDefinition, ControllerScope, ReconcileResult } from '../controller-framework.js'
import { buildClaimFromTemplate, planForClaim, planForPod } from './claim-plan.js'

export const resourceClaimController: ControllerDefinition = {
  name: 'resource-claim-controller',
  queueName: 'resource_claim',
  startTriggers: [{ resource: resources.resourceClaimTemplates }, { resource: resources.resourceClaims }],
  start: scope => new ResourceClaimController(scope)
}

const workers = 50

class ResourceClaimController {
  readonly #scope: ControllerScope
  readonly #recorder: EventRecorder
  readonly #pods
  readonly #claims
  readonly #templates

  constructor(scope: ControllerScope) {
    this.#scope = scope
    this.#recorder = scope.recorder('resource_claim')
    const podQueue = scope.loop({ workers, reconcile: key => this.#reconcilePod(key) })
    const claimQueue = scope.loop({ workers, reconcile: key => this.#reconcileClaim(key) })
    this.#pods = scope.informer({ resource: resources.pods })
    this.#claims = scope.informer({ resource: resources.resourceClaims, indexers: { controller: indexers.controller } })
    this.#templates = scope.informer({ resource: resources.resourceClaimTemplates })
    const enqueuePod = (pod: Pod): void => {
      if (podClaimsOf(pod).length === 0) return
      podQueue.add(objectKey(pod.metadata))
      for (const claim of this.#claimsOf(pod)) claimQueue.add(objectKey(claim.metadata))
    }
    this.#pods.addHandler({ add: enqueuePod, update: (_old, pod) => enqueuePod(pod), delete: enqueuePod })
    const enqueueClaim = (claim: ResourceClaim): void => {
      claimQueue.add(objectKey(claim.metadata))
      for (const { name } of [...(claim.status?.reservedFor ?? []), ...(claim.metadata.ownerReferences ?? [])])
        podQueue.add(`${claim.metadata.namespace}/${name}`)
    }
    this.#claims.addHandler({ add: enqueueClaim, update: (_old, claim) => enqueueClaim(claim), delete: enqueueClaim })
  }

  /** Yields the claims that the pod owns or that are reserved for it. */
  *#claimsOf({ metadata }: Pod): Iterable<ResourceClaim> {
    for (const claim of this.#claims.store.values()) {
      if (claim.metadata.namespace !== metadata.namespace) continue
      const references = [...(claim.status?.reservedFor ?? []), ...(claim.metadata.ownerReferences ?? [])]
      if (references.some(({ uid }) => uid === metadata.uid)) yield claim
    }
  }

  *#reconcilePod(key: string): Flow<ReconcileResult> {
    const pod = this.#pods.store.get(key)
    if (pod === undefined || pod.metadata.deletionTimestamp !== undefined) return 'done'
    const { namespace = '', uid = '' } = pod.metadata
    const plan = planForPod(pod, {
      getClaim: name => this.#claims.store.get(`${namespace}/${name}`),
      ownedClaims: this.#claims.store.byIndex('controller', uid)
    })
    const claimNames = { ...plan.namesToRecord }
    for (const podClaim of plan.toCreate) {
      const created = yield* this.#createClaim(pod, podClaim)
      if ('fault' in created) {
        this.#recorder.event(
          pod,
          'Warning',
          'FailedResourceClaimCreation',
          `PodResourceClaim ${podClaim.name}: ${created.fault}`
        )
        return 'retry'
      }
      claimNames[podClaim.name] = created.name
    }
    const statuses = Object.entries(claimNames).map(([name, resourceClaimName]) => ({ name, resourceClaimName }))
    if (statuses.length > 0) {
      const patch = { metadata: { uid }, status: { resourceClaimStatuses: statuses } }
      const options = { type: 'strategic', subresource: 'status' } as const
      if (!(yield* this.#scope.cachingClient.patch(resources.pods, pod.metadata, patch, options)).ok) return 'retry'
    }
    for (const claim of plan.toReserve) {
      const reservedFor = [
        ...(claim.status?.reservedFor ?? []),
        { resource: 'pods', name: pod.metadata.name ?? '', uid }
      ]
      const reserved = { ...claim, status: { ...claim.status, reservedFor } }
      if (!(yield* this.#scope.cachingClient.updateStatus(resources.resourceClaims, reserved)).ok) return 'retry'
    }
    return 'done'
  }

  *#createClaim(pod: Pod, podClaim: PodClaim): Flow<{ readonly name: string } | { readonly fault: string }> {
    const name = podClaim.resourceClaimTemplateName ?? ''
    const template = this.#templates.store.get(`${pod.metadata.namespace}/${name}`)
    if (template === undefined)
      return { fault: `resource claim template "${name}": resourceclaimtemplate.resource.k8s.io "${name}" not found` }
    const { cachingClient: client, gates } = this.#scope
    const created = yield* client.create(
      resources.resourceClaims,
      buildClaimFromTemplate(pod, podClaim, template, !gates.has('DRAClaimsDoNotBlockOwner'))
    )
    return created.ok
      ? { name: created.value.metadata.name ?? '' }
      : { fault: `create ResourceClaim : ${created.error.message}` }
  }

  *#reconcileClaim(key: string): Flow<ReconcileResult> {
    let claim = this.#claims.store.get(key)
    if (claim === undefined) return 'done'
    const client = this.#scope.cachingClient
    const plan = planForClaim(claim, name => this.#pods.store.get(`${claim?.metadata.namespace}/${name}`))
    if (plan.status !== undefined) {
      const written = yield* client.updateStatus(resources.resourceClaims, { ...claim, status: plan.status })
      if (!written.ok) return 'retry'
      claim = written.value
    }
    if (plan.removeFinalizer) {
      const finalizers = (claim.metadata.finalizers ?? []).filter(finalizer => finalizer !== deleteProtectionFinalizer)
      const written = yield* client.update(resources.resourceClaims, {
        ...claim,
        metadata: { ...claim.metadata, finalizers }
      })
      if (!written.ok && written.error.reason !== 'NotFound') return 'retry'
    }
    if (plan.remove) {
      const deletion = client.delete(resources.resourceClaims, claim.metadata, {
        preconditions: { uid: claim.metadata.uid ?? '' }
      })
      const deleted = yield* this.#scope.because(
        { reason: 'the pod for which it was created no longer needed it' },
        deletion
      )
      if (!deleted.ok && deleted.error.reason !== 'NotFound') return 'retry'
    }
    return 'done'
  }
}
