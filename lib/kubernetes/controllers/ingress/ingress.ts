// The Ingress controller sends the HTTP routes to the network fabric, and writes the router's address into the status
// of each Ingress.
//
// Upstream has no built-in Ingress controller. The ones that users normally install cannot run here, because kabuki's
// containers are stand-ins.

import { movedText } from '../../../io/sockets/index.js'
import { ask, type Flow } from '../../../runtime/actor/index.js'
import { resources } from '../../client/index.js'
import type { Ingress } from '../../kinds/index.js'
import { addressIn } from '../../network/index.js'
import { semanticEqual } from '../../object/index.js'
import type { ControllerDefinition, ControllerScope, Reconciled } from '../controller.js'
import { unsupportedAnnotations } from './ingress-annotations.js'
import { IngressSecrets } from './ingress-secrets.js'
import { byKey, isServed, routesOf } from './routes.js'

export const ingressController: ControllerDefinition = {
  name: 'ingress-controller',
  interests: [{ resource: resources.ingresses }],
  needs: [],
  startsOnFailover: true,
  isOfProcess: true,
  start: scope => new IngressController(scope)
}

const tellMs = 5_000
const tellAgainMs = 10_000 // The routes are resent periodically, because the fabric loses them if it restarts.
const toldMax = 10_000
const everything = 'ingresses' // The queue has a single key, because any change recomputes all routes.

class IngressController {
  readonly #scope: ControllerScope
  readonly #recorder
  readonly #queue
  readonly #ingresses
  readonly #classes
  readonly #services
  readonly #slices
  readonly #secrets
  readonly #told = new Set<string>() // Used to record each event only once. The set is cleared when it reaches `toldMax` entries.

  constructor(scope: ControllerScope) {
    this.#scope = scope
    this.#recorder = scope.recorder('ingress-controller')
    this.#queue = scope.loop({ workers: 1, reconcile: () => this.#tell() })
    const changed = (): void => this.#queue.add(everything)
    const handler = { add: changed, update: changed, delete: changed }
    this.#ingresses = scope.informer({ resource: resources.ingresses })
    this.#classes = scope.informer({ resource: resources.ingressClasses })
    this.#services = scope.informer({ resource: resources.services })
    this.#slices = scope.informer({ resource: resources.endpointSlices })
    this.#secrets = new IngressSecrets(scope)
    this.#ingresses.addHandler(handler)
    this.#classes.addHandler(handler)
    this.#services.addHandler(handler)
    this.#slices.addHandler(handler)
    this.#secrets.informer.addHandler(handler)
  }

  *#tell(): Flow<Reconciled> {
    const { fabric, balancerPrefixes } = this.#scope.options
    const [balancerPrefix] = balancerPrefixes
    if (fabric === undefined || balancerPrefix === undefined) return 'done'
    const ingresses = [...this.#ingresses.store.values()]
    const secrets = yield* this.#secrets.namedBy(ingresses)
    if (secrets === undefined) return 'retry'
    const classes = [...this.#classes.store.values()]
    const routes = routesOf({
      ingresses,
      classes,
      services: byKey(this.#services.store.values()),
      slices: this.#slices.store.values(),
      secrets
    })
    const address = addressIn(balancerPrefix, 1)
    const answer = yield* ask(fabric, tellMs, 'route', { address, ...routes })
    if (!answer.ok) return 'retry'
    const served = ingresses.filter(ingress => isServed(ingress, classes))
    if (served.length > 0) this.#queue.addAfter(everything, tellAgainMs, 'real')
    let isDone = true
    for (const ingress of served) {
      for (const { from, to } of answer.value.moved)
        this.#tellOnce(ingress, 'Normal', 'PortMoved', movedText(`Port ${from}`, from, false, to))
      for (const name of unsupportedAnnotations(ingress))
        this.#tellOnce(ingress, 'Warning', 'AnnotationNotSupported', `kabuki's router does not support the annotation ${name}`)
      if (!(yield* this.#locate(ingress, address))) isDone = false
    }
    return isDone ? 'done' : 'retry'
  }

  *#locate(ingress: Ingress, ip: string): Flow<boolean> {
    const status = { loadBalancer: { ingress: [{ ip }] } }
    if (semanticEqual(ingress.status, status)) return true
    // Cluster members on the same machine each have their own router. An existing address is kept, since they would
    // otherwise overwrite each other's forever.
    if (this.#scope.options.isShared === true && (ingress.status?.loadBalancer?.ingress?.length ?? 0) > 0) return true
    const written = yield* this.#scope.client.updateStatus(resources.ingresses, { ...ingress, status })
    return written.ok || written.error.reason === 'NotFound'
  }

  #tellOnce(ingress: Ingress, type: 'Normal' | 'Warning', reason: string, message: string): void {
    const key = `${ingress.metadata.uid} ${message}`
    if (this.#told.has(key)) return
    if (this.#told.size >= toldMax) this.#told.clear()
    this.#told.add(key)
    this.#recorder.event(ingress, type, reason, message)
  }
}
