// The NetworkPolicy controller sends firewall rules to the network fabric. Upstream leaves this job to the cluster's
// network plugin.
//
// The fabric keeps enforcing the last rules while the controller is not running.

import { ask, type Flow } from '../../../runtime/actor/index.js'
import { resources } from '../../client/index.js'
import type { ControllerDefinition, ControllerScope, ReconcileResult } from '../controller-framework.js'
import { planNetworkPolicies } from './compile-firewall-rules.js'

export const networkPolicyController: ControllerDefinition = {
  name: 'networkpolicy-controller',
  startTriggers: [{ resource: resources.networkPolicies }],
  startsOnFailover: true,
  runsInEveryProcess: true,
  start: scope => new NetworkPolicyController(scope)
}

const fabricTimeoutMs = 5_000
const syncKey = 'policies' // The queue has a single key, because any change recomputes all rules.

class NetworkPolicyController {
  readonly #scope: ControllerScope
  readonly #policies
  readonly #pods
  readonly #namespaces
  readonly #services
  readonly #slices

  constructor(scope: ControllerScope) {
    this.#scope = scope
    const queue = scope.loop({ workers: 1, reconcile: () => this.#syncFirewall() })
    const enqueue = (): void => queue.add(syncKey)
    // In a multi-process cluster this controller always runs, even though most clusters have no policies. Without
    // policies, one sync at startup is enough.
    const isAlwaysOn = scope.options.isShared === true
    if (isAlwaysOn) enqueue()
    const enqueueIfNeeded = (): void => (isAlwaysOn && this.#policies.store.size === 0 ? undefined : enqueue())
    const handler = { add: enqueueIfNeeded, update: enqueueIfNeeded, delete: enqueueIfNeeded }
    this.#policies = scope.informer({ resource: resources.networkPolicies })
    this.#pods = scope.informer({ resource: resources.pods })
    this.#namespaces = scope.informer({ resource: resources.namespaces })
    this.#services = scope.informer({ resource: resources.services })
    this.#slices = scope.informer({ resource: resources.endpointSlices })
    this.#policies.addHandler({ add: enqueue, update: enqueue, delete: enqueue })
    this.#pods.addHandler(handler)
    this.#namespaces.addHandler(handler)
    this.#services.addHandler(handler)
    this.#slices.addHandler(handler)
  }

  *#syncFirewall(): Flow<ReconcileResult> {
    const { fabric } = this.#scope.options
    if (fabric === undefined) return 'done'
    const firewall = planNetworkPolicies({
      policies: this.#policies.store.values(),
      pods: [...this.#pods.store.values()],
      namespaces: this.#namespaces.store.values(),
      services: this.#services.store.values(),
      slices: this.#slices.store.values()
    })
    const reply = yield* ask(fabric, fabricTimeoutMs, 'fence', firewall)
    return reply.ok ? 'done' : 'retry'
  }
}
