// The service controller assigns a reachable address to each Service of type LoadBalancer. It acts like upstream's
// controller with a cloud provider that allocates loopback addresses.
//
// kube-proxy serves the addresses in the Service's status. A Service that sets `loadBalancerClass` is left to the
// controller for that class.

import type { Flow } from '../../../runtime/actor/index.js'
import { familyOf } from '../../../runtime/std/index.js'
import { resources } from '../../client/index.js'
import type { LoadBalancerStatus, Service } from '../../kinds/index.js'
import { addressIn } from '../../network/index.js'
import { isBeingDeleted } from '../../object/index.js'
import {
  type ControllerDefinition,
  type ControllerScope,
  doneOrRetry,
  type ReconcileResult
} from '../controller-framework.js'

const isOrWasBalanced = ({ spec, status }: Service): boolean =>
  spec.type === 'LoadBalancer' || status?.loadBalancer?.ingress !== undefined

export const serviceController: ControllerDefinition = {
  name: 'service-controller',
  startTriggers: [{ resource: resources.services, filter: isOrWasBalanced }],
  start: scope => new ServiceController(scope)
}

const firstHostNumber = 2 // Host number 1 is reserved for the Ingress router.
const lastHostNumber = 254

/** Returns the Service's `loadBalancerIP` if it is available, and otherwise the lowest free address. */
export function findFreeAddress(prefix: string, { spec }: Service, services: Iterable<Service>): string | undefined {
  const taken = new Set(
    [...services].flatMap(({ status }) => (status?.loadBalancer?.ingress ?? []).map(({ ip }) => ip))
  )
  const free = Array.from({ length: lastHostNumber - firstHostNumber + 1 }, (_, index) =>
    addressIn(prefix, firstHostNumber + index)
  ).filter(ip => !taken.has(ip))
  return free.find(ip => ip === spec.loadBalancerIP) ?? free[0]
}

class ServiceController {
  readonly #scope: ControllerScope
  readonly #recorder
  readonly #services

  constructor(scope: ControllerScope) {
    this.#scope = scope
    this.#recorder = scope.recorder('service-controller')
    // A single worker ensures that no two Services get the same address.
    this.#services = scope.reconcileEach({
      resource: resources.services,
      workers: 1,
      reconcile: service => this.#reconcile(service)
    })
  }

  *#reconcile(service: Service): Flow<ReconcileResult> {
    const { balancerPrefixes } = this.#scope.options
    if (balancerPrefixes.length === 0 || isBeingDeleted(service)) return 'done'
    const currentIngress = service.status?.loadBalancer?.ingress ?? []
    const { type, loadBalancerClass, ipFamilies = balancerPrefixes.slice(0, 1).map(familyOf) } = service.spec
    if (type !== 'LoadBalancer') return currentIngress.length === 0 ? 'done' : yield* this.#updateStatus(service, [])
    if (loadBalancerClass !== undefined || currentIngress.length > 0) return 'done'
    this.#recorder.event(service, 'Normal', 'EnsuringLoadBalancer', 'Ensuring load balancer')
    const prefixes = ipFamilies.flatMap(family => balancerPrefixes.find(prefix => familyOf(prefix) === family) ?? [])
    const addresses = prefixes.map(prefix => findFreeAddress(prefix, service, this.#services.store.values()))
    if (addresses.includes(undefined)) {
      this.#recorder.event(
        service,
        'Warning',
        'SyncLoadBalancerFailed',
        `Error syncing load balancer: all ${lastHostNumber - firstHostNumber + 1} addresses are taken`
      )
      return 'retry'
    }
    const ingress = addresses.map(ip => ({ ip: ip as string, ipMode: 'VIP' }))
    const outcome = yield* this.#updateStatus(service, ingress)
    if (outcome === 'done') this.#recorder.event(service, 'Normal', 'EnsuredLoadBalancer', 'Ensured load balancer')
    return outcome
  }

  *#updateStatus(service: Service, ingress: NonNullable<LoadBalancerStatus['ingress']>): Flow<ReconcileResult> {
    const loadBalancer = ingress.length === 0 ? {} : { ingress }
    return doneOrRetry(
      yield* this.#scope.cachingClient.updateStatus(resources.services, {
        ...service,
        status: { ...service.status, loadBalancer }
      })
    )
  }
}
