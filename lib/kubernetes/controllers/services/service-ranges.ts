// The ServiceCIDR controller marks each ServiceCIDR as Ready, so that Services can get addresses from it. It uses a
// finalizer to keep a deleted ServiceCIDR until no Service needs it.
//
// The default ServiceCIDR is created Ready (see `lib/kubernetes/apiserver/bootstrap/bootstrap.ts`). The controller
// therefore starts only when another one exists or the default one is deleted.

import type { Flow } from '../../../runtime/actor/index.js'
import { resources } from '../../client/index.js'
import type { ServiceCIDR } from '../../kinds/index.js'
import { firstServiceRange, serviceRangeFinalizer, serviceRangeReady } from '../../names/index.js'
import { type ApiObject, type Condition, findCondition, formatTime, isBeingDeleted, parseTime } from '../../object/index.js'
import { type ControllerDefinition, type ControllerScope, doneIf, type Reconciled } from '../controller.js'
import { mayGo } from './range-plan.js'

export const serviceRangeController: ControllerDefinition = {
  name: 'service-cidr-controller',
  interests: [{ resource: resources.serviceCIDRs, wants: range => !isSettled(range) }],
  needs: [],
  start: scope => new ServiceRangeController(scope)
}

/** Returns whether this is the default ServiceCIDR, still with its finalizer and not being deleted. */
const isSettled = ({ metadata }: ApiObject): boolean =>
  metadata.name === firstServiceRange &&
  metadata.deletionTimestamp === undefined &&
  metadata.finalizers?.includes(serviceRangeFinalizer) === true

/** Gives every API server time to see that the ServiceCIDR is terminating before its finalizer is removed. */
const graceMs = 10_000

class ServiceRangeController {
  readonly #scope: ControllerScope
  readonly #ranges
  readonly #addresses

  constructor(scope: ControllerScope) {
    this.#scope = scope
    this.#ranges = scope.keep({ resource: resources.serviceCIDRs, reconcile: range => this.#reconcile(range) })
    this.#addresses = scope.informer({ resource: resources.ipAddresses })
    const again = (): void => {
      for (const range of this.#ranges.store.values()) if (isBeingDeleted(range)) this.#ranges.again(range.metadata.name ?? '')
    }
    this.#addresses.addHandler({ delete: again })
    this.#ranges.informer.addHandler({ add: again, delete: again })
  }

  *#reconcile(range: ServiceCIDR): Flow<Reconciled> {
    const { client, ctx } = this.#scope
    const { name = '', finalizers = [], deletionTimestamp } = range.metadata
    const isHeld = finalizers.includes(serviceRangeFinalizer)
    if (deletionTimestamp === undefined) {
      const patch = { metadata: { finalizers: [serviceRangeFinalizer] } }
      const held = isHeld ? undefined : yield* client.patch(resources.serviceCIDRs, { name }, patch, { type: 'strategic' })
      return held === undefined || held.ok ? yield* this.#say(range, serviceRangeReady) : doneIf(held)
    }
    if (!isHeld) return 'done'
    if (!mayGo(range, this.#ranges.store.values(), this.#addresses.store.values())) return yield* this.#say(range, terminating)
    const leftMs = (parseTime(deletionTimestamp) ?? 0) + graceMs - ctx.clusterMs
    if (leftMs > 0) {
      this.#ranges.again(name, leftMs)
      return 'done'
    }
    const patch = { metadata: { '$deleteFromPrimitiveList/finalizers': [serviceRangeFinalizer] } }
    return doneIf(yield* client.patch(resources.serviceCIDRs, { name }, patch, { type: 'strategic' }))
  }

  *#say({ metadata, status }: ServiceCIDR, condition: Condition): Flow<Reconciled> {
    const known = findCondition(status?.conditions, condition.type)
    const { client, ctx } = this.#scope
    if (known?.status === condition.status && known.reason === condition.reason && known.message === condition.message) return 'done'
    const { name = '' } = metadata
    const conditions = [{ ...condition, lastTransitionTime: formatTime(ctx.clusterMs) }]
    const patch = { apiVersion: 'networking.k8s.io/v1', kind: 'ServiceCIDR', metadata: { name }, status: { conditions } }
    return doneIf(yield* client.patch(resources.serviceCIDRs, { name }, patch, { type: 'apply', force: true, subresource: 'status' }))
  }
}

const terminating: Condition = {
  type: 'Ready',
  status: 'False',
  reason: 'Terminating',
  message: 'There are still IPAddresses referencing the ServiceCIDR, please remove them or create a new ServiceCIDR'
}
