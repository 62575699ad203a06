// The ResourceClaim controller (Dynamic Resource Allocation) creates claims for pods that reference a claim template.
// It also releases the devices of pods that have finished.

import type { Flow } from '../../../runtime/actor/index.js'
import { indexers, type Recorder, resources } from '../../client/index.js'
import { type PodClaim, podClaimsOf, protection } from '../../devices/index.js'
import type { Pod, ResourceClaim } from '../../kinds/index.js'
import { objectKey } from '../../object/index.js'
import type { ControllerDefinition, ControllerScope, Reconciled } from '../controller.js'
import { claimFor, planForClaim, planForPod } from './claim-plan.js'

export const resourceClaimController: ControllerDefinition = {
  name: 'resource-claim-controller',
  interests: [{ resource: resources.resourceClaimTemplates }, { resource: resources.resourceClaims }],
  needs: [],
  start: scope => new ResourceClaimController(scope)
}

class ResourceClaimController {
  readonly #scope: ControllerScope
  readonly #recorder: Recorder
  readonly #pods
  readonly #claims
  readonly #templates

  constructor(scope: ControllerScope) {
    this.#scope = scope
    this.#recorder = scope.recorder('resource_claim')
    const pods = scope.loop({ reconcile: key => this.#reconcilePod(key) })
    const claims = scope.loop({ reconcile: key => this.#reconcileClaim(key) })
    this.#pods = scope.informer({ resource: resources.pods })
    this.#claims = scope.informer({ resource: resources.resourceClaims, indexers: { controller: indexers.controller } })
    this.#templates = scope.informer({ resource: resources.resourceClaimTemplates })
    const look = (pod: Pod): void => {
      if (podClaimsOf(pod).length === 0) return
      pods.add(objectKey(pod.metadata))
      for (const claim of this.#claimsOf(pod)) claims.add(objectKey(claim.metadata))
    }
    this.#pods.addHandler({ add: look, update: (_old, pod) => look(pod), delete: look })
    const lookAtClaim = (claim: ResourceClaim): void => {
      claims.add(objectKey(claim.metadata))
      for (const { name } of [...(claim.status?.reservedFor ?? []), ...(claim.metadata.ownerReferences ?? [])])
        pods.add(`${claim.metadata.namespace}/${name}`)
    }
    this.#claims.addHandler({ add: lookAtClaim, update: (_old, claim) => lookAtClaim(claim), delete: lookAtClaim })
  }

  /** Yields the claims that the pod owns or that are reserved for it. */
  *#claimsOf({ metadata }: Pod): Iterable<ResourceClaim> {
    for (const claim of this.#claims.store.values()) {
      if (claim.metadata.namespace !== metadata.namespace) continue
      const names = [...(claim.status?.reservedFor ?? []), ...(claim.metadata.ownerReferences ?? [])]
      if (names.some(({ uid }) => uid === metadata.uid)) yield claim
    }
  }

  *#reconcilePod(key: string): Flow<Reconciled> {
    const pod = this.#pods.store.get(key)
    if (pod === undefined || pod.metadata.deletionTimestamp !== undefined) return 'done'
    const { namespace = '', uid = '' } = pod.metadata
    const plan = planForPod(pod, {
      claim: name => this.#claims.store.get(`${namespace}/${name}`),
      own: this.#claims.store.byIndex('controller', uid)
    })
    const named = { ...plan.name }
    for (const wanted of plan.make) {
      const made = yield* this.#make(pod, wanted)
      if ('fault' in made) {
        this.#recorder.event(pod, 'Warning', 'FailedResourceClaimCreation', `PodResourceClaim ${wanted.name}: ${made.fault}`)
        return 'retry'
      }
      named[wanted.name] = made.name
    }
    const statuses = Object.entries(named).map(([name, resourceClaimName]) => ({ name, resourceClaimName }))
    if (statuses.length > 0) {
      const patch = { metadata: { uid }, status: { resourceClaimStatuses: statuses } }
      const options = { type: 'strategic', subresource: 'status' } as const
      if (!(yield* this.#scope.client.patch(resources.pods, pod.metadata, patch, options)).ok) return 'retry'
    }
    for (const claim of plan.reserve) {
      const reservedFor = [...(claim.status?.reservedFor ?? []), { resource: 'pods', name: pod.metadata.name ?? '', uid }]
      const reserved = { ...claim, status: { ...claim.status, reservedFor } }
      if (!(yield* this.#scope.client.updateStatus(resources.resourceClaims, reserved)).ok) return 'retry'
    }
    return 'done'
  }

  *#make(pod: Pod, wanted: PodClaim): Flow<{ readonly name: string } | { readonly fault: string }> {
    const name = wanted.resourceClaimTemplateName ?? ''
    const template = this.#templates.store.get(`${pod.metadata.namespace}/${name}`)
    if (template === undefined)
      return { fault: `resource claim template "${name}": resourceclaimtemplate.resource.k8s.io "${name}" not found` }
    const { client, gates } = this.#scope
    const made = yield* client.create(resources.resourceClaims, claimFor(pod, wanted, template, !gates.has('DRAClaimsDoNotBlockOwner')))
    return made.ok ? { name: made.value.metadata.name ?? '' } : { fault: `create ResourceClaim : ${made.error.message}` }
  }

  *#reconcileClaim(key: string): Flow<Reconciled> {
    let claim = this.#claims.store.get(key)
    if (claim === undefined) return 'done'
    const { client } = this.#scope
    const plan = planForClaim(claim, name => this.#pods.store.get(`${claim?.metadata.namespace}/${name}`))
    if (plan.status !== undefined) {
      const written = yield* client.updateStatus(resources.resourceClaims, { ...claim, status: plan.status })
      if (!written.ok) return 'retry'
      claim = written.value
    }
    if (plan.unprotect) {
      const finalizers = (claim.metadata.finalizers ?? []).filter(one => one !== protection)
      const written = yield* client.update(resources.resourceClaims, { ...claim, metadata: { ...claim.metadata, finalizers } })
      if (!written.ok && written.error.reason !== 'NotFound') return 'retry'
    }
    if (plan.remove) {
      const deleted = yield* client.delete(resources.resourceClaims, claim.metadata, { preconditions: { uid: claim.metadata.uid ?? '' } })
      if (!deleted.ok && deleted.error.reason !== 'NotFound') return 'retry'
    }
    return 'done'
  }
}
