// The ServiceCIDR controller marks each ServiceCIDR as Ready, so that Services can get addresses from it. It uses a
// finalizer to keep a deleted ServiceCIDR until no Service needs it.
//
// The default ServiceCIDR is created Ready (see `lib/kubernetes/apiserver/bootstrap/bootstrap.ts`). The controller
// therefore starts only when another one exists, or when the default one is being deleted or lacks its finalizer.

import type { Flow } from '../../../runtime/actor/index.js'
import { resources } from '../../client/index.js'
import type { ServiceCIDR } from '../../kinds/index.js'
import { defaultServiceCidrName, serviceRangeFinalizer, serviceRangeReady } from '../../names/index.js'
import {
  type ApiObject,
  type Condition,
  findCondition,
  formatTime,
  isBeingDeleted,
  parseTime
} from '../../object/index.js'
import {
  type ControllerDefinition,
  type ControllerScope,
  doneOrRetry,
  type ReconcileResult
} from '../controller-framework.js'
import { canDeleteServiceCidr } from './can-delete-service-cidr.js'

export const serviceCidrController: ControllerDefinition = {
  name: 'service-cidr-controller',
  serviceAccount: 'service-cidrs-controller',
  startTriggers: [{ resource: resources.serviceCIDRs, filter: range => !isIntactDefaultCidr(range) }],
  start: scope => new ServiceCidrController(scope)
}

/** Returns whether this is the default ServiceCIDR, still with its finalizer and not being deleted. */
const isIntactDefaultCidr = ({ metadata }: ApiObject): boolean =>
  metadata.name === defaultServiceCidrName &&
  metadata.deletionTimestamp === undefined &&
  metadata.finalizers?.includes(serviceRangeFinalizer) === true

/** Gives every API server time to see that the ServiceCIDR is terminating before its finalizer is removed. */
const deletionGraceMs = 10_000

class ServiceCidrController {
  readonly #scope: ControllerScope
  readonly #ranges
  readonly #addresses

  constructor(scope: ControllerScope) {
    this.#scope = scope
    this.#ranges = scope.reconcileEach({ resource: resources.serviceCIDRs, reconcile: range => this.#reconcile(range) })
    this.#addresses = scope.informer({ resource: resources.ipAddresses })
    const enqueueTerminating = (): void => {
      for (const range of this.#ranges.store.values())
        if (isBeingDeleted(range)) this.#ranges.requeue(range.metadata.name ?? '')
    }
    this.#addresses.addHandler({ delete: enqueueTerminating })
    this.#ranges.informer.addHandler({ add: enqueueTerminating, delete: enqueueTerminating })
  }

  *#reconcile(range: ServiceCIDR): Flow<ReconcileResult> {
    const { client, ctx } = this.#scope
    const { name = '', finalizers = [], deletionTimestamp } = range.metadata
    const hasFinalizer = finalizers.includes(serviceRangeFinalizer)
    if (deletionTimestamp === undefined) {
      const patch = { metadata: { finalizers: [serviceRangeFinalizer] } }
      const patched = hasFinalizer
        ? undefined
        : yield* client.patch(resources.serviceCIDRs, { name }, patch, { type: 'strategic' })
      return patched === undefined || patched.ok
        ? yield* this.#setCondition(range, serviceRangeReady)
        : doneOrRetry(patched)
    }
    if (!hasFinalizer) return 'done'
    if (!canDeleteServiceCidr(range, this.#ranges.store.values(), this.#addresses.store.values()))
      return yield* this.#setCondition(range, terminatingCondition)
    const remainingMs = (parseTime(deletionTimestamp) ?? 0) + deletionGraceMs - ctx.clusterMs
    if (remainingMs > 0) {
      this.#ranges.requeue(name, remainingMs)
      return 'done'
    }
    const patch = { metadata: { '$deleteFromPrimitiveList/finalizers': [serviceRangeFinalizer] } }
    return doneOrRetry(yield* client.patch(resources.serviceCIDRs, { name }, patch, { type: 'strategic' }))
  }

  *#setCondition({ metadata, status }: ServiceCIDR, condition: Condition): Flow<ReconcileResult> {
    const existing = findCondition(status?.conditions, condition.type)
    const { client, ctx } = this.#scope
    if (
      existing?.status === condition.status &&
      existing.reason === condition.reason &&
      existing.message === condition.message
    )
      return 'done'
    const { name = '' } = metadata
    const conditions = [{ ...condition, lastTransitionTime: formatTime(ctx.clusterMs) }]
    const patch = {
      apiVersion: 'networking.k8s.io/v1',
      kind: 'ServiceCIDR',
      metadata: { name },
      status: { conditions }
    }
    return doneOrRetry(
      yield* client.patch(resources.serviceCIDRs, { name }, patch, {
        type: 'apply',
        force: true,
        subresource: 'status'
      })
    )
  }
}

const terminatingCondition: Condition = {
  type: 'Ready',
  status: 'False',
  reason: 'Terminating',
  message: 'There are still IPAddresses referencing the ServiceCIDR, please remove them or create a new ServiceCIDR'
}
