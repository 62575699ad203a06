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
import { type ControllerDefinition, type ControllerScope, doneIf, type Reconciled } from '../controller.js'
import { isOfServer } from '../endpoints/own-services.js'

export const serviceController: ControllerDefinition = {
  name: 'service-controller',
  interests: [{ resource: resources.services, wants: service => !isOfServer(service) }],
  needs: [],
  start: scope => new ServiceController(scope)
}

const first = 2 // Host number 1 is reserved for the Ingress router.
const last = 254

/** Returns the Service's `loadBalancerIP` if it is available, and otherwise the lowest free address. */
export function freeAddress(prefix: string, { spec }: Service, services: Iterable<Service>): string | undefined {
  const taken = new Set([...services].flatMap(({ status }) => (status?.loadBalancer?.ingress ?? []).map(({ ip }) => ip)))
  const all = Array.from({ length: last - first + 1 }, (_, index) => addressIn(prefix, first + index)).filter(ip => !taken.has(ip))
  return all.find(ip => ip === spec.loadBalancerIP) ?? all[0]
}

class ServiceController {
  readonly #scope: ControllerScope
  readonly #recorder
  readonly #services

  constructor(scope: ControllerScope) {
    this.#scope = scope
    this.#recorder = scope.recorder('service-controller')
    // A single worker ensures that no two Services get the same address.
    this.#services = scope.keep({ resource: resources.services, workers: 1, reconcile: service => this.#reconcile(service) })
  }

  *#reconcile(service: Service): Flow<Reconciled> {
    const { balancerPrefixes } = this.#scope.options
    if (balancerPrefixes.length === 0 || isBeingDeleted(service)) return 'done'
    const known = service.status?.loadBalancer?.ingress ?? []
    const { type, loadBalancerClass, ipFamilies = balancerPrefixes.slice(0, 1).map(familyOf) } = service.spec
    if (type !== 'LoadBalancer') return known.length === 0 ? 'done' : yield* this.#write(service, [])
    if (loadBalancerClass !== undefined || known.length > 0) return 'done'
    this.#recorder.event(service, 'Normal', 'EnsuringLoadBalancer', 'Ensuring load balancer')
    const prefixes = ipFamilies.flatMap(family => balancerPrefixes.find(prefix => familyOf(prefix) === family) ?? [])
    const addresses = prefixes.map(prefix => freeAddress(prefix, service, this.#services.store.values()))
    if (addresses.includes(undefined)) {
      this.#recorder.event(
        service,
        'Warning',
        'SyncLoadBalancerFailed',
        `Error syncing load balancer: all ${last - first + 1} addresses are taken`
      )
      return 'retry'
    }
    const ingress = addresses.map(ip => ({ ip: ip as string, ipMode: 'VIP' }))
    const outcome = yield* this.#write(service, ingress)
    if (outcome === 'done') this.#recorder.event(service, 'Normal', 'EnsuredLoadBalancer', 'Ensured load balancer')
    return outcome
  }

  *#write(service: Service, ingress: NonNullable<LoadBalancerStatus['ingress']>): Flow<Reconciled> {
    const loadBalancer = ingress.length === 0 ? {} : { ingress }
    return doneIf(yield* this.#scope.client.updateStatus(resources.services, { ...service, status: { ...service.status, loadBalancer } }))
  }
}
