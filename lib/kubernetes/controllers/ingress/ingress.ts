// The Ingress controller sends the HTTP routes to the network fabric, and writes the router's address into the status
// of each Ingress.
//
// Upstream has no built-in Ingress controller. The ones that users normally install cannot run here, because kabuki's
// containers are stand-ins.

import { remappedPortMessage, unavailableAddressMessage } from '../../../io/sockets/index.js'
import { ask, type Flow } from '../../../runtime/actor/index.js'
import { resources } from '../../client/index.js'
import type { Ingress } from '../../kinds/index.js'
import { ingressAddressIn } from '../../network/index.js'
import { semanticEqual } from '../../object/index.js'
import { events, rule } from '../../roles/index.js'
import type { ControllerDefinition, ControllerScope, ReconcileResult } from '../controller-framework.js'
import { unsupportedAnnotations } from './ingress-annotations.js'
import { buildRoutes, indexByKey, isIngressServed } from './routes.js'

export const ingressController: ControllerDefinition = {
  name: 'ingress-controller',
  extraRules: [rule('update', 'networking.k8s.io', 'ingresses/status'), events],
  startTriggers: [{ resource: resources.ingresses }],
  startsOnFailover: true,
  runsInEveryProcess: true,
  start: scope => new IngressController(scope)
}

const fabricTimeoutMs = 5_000
const resendIntervalMs = 10_000 // The routes are resent periodically, because the fabric loses them if it restarts.
const recordedEventsMax = 10_000
const syncKey = 'ingresses' // The queue has a single key, because any change recomputes all routes.

class IngressController {
  readonly #scope: ControllerScope
  readonly #recorder
  readonly #queue
  readonly #ingresses
  readonly #classes
  readonly #services
  readonly #slices
  readonly #secrets
  /** Used to record each event only once. The set is cleared when it reaches `recordedEventsMax` entries. */
  readonly #recordedEvents = new Set<string>()

  constructor(scope: ControllerScope) {
    this.#scope = scope
    this.#recorder = scope.recorder('ingress-controller')
    this.#queue = scope.loop({ workers: 1, reconcile: () => this.#syncRoutes() })
    const enqueue = (): void => this.#queue.add(syncKey)
    const handler = { add: enqueue, update: enqueue, delete: enqueue }
    this.#ingresses = scope.informer({ resource: resources.ingresses })
    this.#classes = scope.informer({ resource: resources.ingressClasses })
    this.#services = scope.informer({ resource: resources.services })
    this.#slices = scope.informer({ resource: resources.endpointSlices })
    this.#secrets = scope.informer({ resource: resources.secrets })
    this.#ingresses.addHandler(handler)
    this.#classes.addHandler(handler)
    this.#services.addHandler(handler)
    this.#slices.addHandler(handler)
    this.#secrets.addHandler(handler)
  }

  *#syncRoutes(): Flow<ReconcileResult> {
    const { fabric, balancerPrefixes } = this.#scope.options
    const [balancerPrefix] = balancerPrefixes
    if (fabric === undefined || balancerPrefix === undefined) return 'done'
    const ingresses = [...this.#ingresses.store.values()]
    const classes = [...this.#classes.store.values()]
    const routes = buildRoutes({
      ingresses,
      classes,
      services: indexByKey(this.#services.store.values()),
      slices: this.#slices.store.values(),
      secrets: this.#secrets.store
    })
    const address = ingressAddressIn(balancerPrefix)
    const reply = yield* ask(fabric, fabricTimeoutMs, 'route', { address, ...routes })
    if (!reply.ok) return 'retry'
    const served = ingresses.filter(ingress => isIngressServed(ingress, classes))
    if (served.length > 0) this.#scope.addPeriodic(this.#queue, syncKey, resendIntervalMs, 'monotonic')
    let succeeded = true
    for (const ingress of served) {
      for (const { from, to } of reply.value.moved) {
        const message =
          to.address === '127.0.0.1'
            ? unavailableAddressMessage({ address, port: from }, to)
            : remappedPortMessage(`Port ${from}`, from, false, to)
        this.#recordEventOnce(ingress, 'Normal', 'PortMoved', message)
      }
      for (const name of unsupportedAnnotations(ingress))
        this.#recordEventOnce(
          ingress,
          'Warning',
          'AnnotationNotSupported',
          `kabuki's router does not support the annotation ${name}`
        )
      if (!(yield* this.#publishAddress(ingress, address))) succeeded = false
    }
    return succeeded ? 'done' : 'retry'
  }

  *#publishAddress(ingress: Ingress, ip: string): Flow<boolean> {
    const status = { loadBalancer: { ingress: [{ ip }] } }
    if (semanticEqual(ingress.status, status)) return true
    // Cluster members on the same machine each have their own router. An existing address is kept, since they would
    // otherwise overwrite each other's forever.
    if (this.#scope.options.isShared === true && (ingress.status?.loadBalancer?.ingress?.length ?? 0) > 0) return true
    const written = yield* this.#scope.client.updateStatus(resources.ingresses, { ...ingress, status })
    return written.ok || written.error.reason === 'NotFound'
  }

  #recordEventOnce(ingress: Ingress, type: 'Normal' | 'Warning', reason: string, message: string): void {
    const key = `${ingress.metadata.uid} ${message}`
    if (this.#recordedEvents.has(key)) return
    if (this.#recordedEvents.size >= recordedEventsMax) this.#recordedEvents.clear()
    this.#recordedEvents.add(key)
    this.#recorder.event(ingress, type, reason, message)
  }
}
