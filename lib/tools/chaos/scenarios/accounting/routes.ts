// Sends a request through each route of each Ingress, and checks that NetworkPolicies admit the clients from outside.

import type { Ingress, Service, ServicePort } from '../../../../kubernetes/kinds/index.js'
import { firstNames } from '../../../../runtime/std/index.js'
import { objectName, serviceName } from '../../diagnosis/index.js'
import type { Task } from '../../experiment/index.js'
import { isClientError } from '../../probe/index.js'
import { type IngressRoute, nginxAnnotation, routesOf } from './ingress-routes.js'
import { callUntilAnswered, type NetworkCheck } from './network-check.js'
import { isInOwnNamespace, peersOn, policiesFor } from './policies.js'
import { portNumberOf, targetOf } from './target-ports.js'

/** A route that has responded. */
export interface WorkingRoute extends IngressRoute {
  readonly service: Service
  readonly port: number
}

const listedNamesMax = 3

const backendName = ({ ingress, backend }: IngressRoute): string =>
  objectName({ kind: 'Service', metadata: { ...ingress.metadata, name: backend.service?.name ?? '' } })

export function* checkRoutes(check: NetworkCheck, ingresses: readonly Ingress[]): Task<WorkingRoute[]> {
  const all = ingresses.flatMap(routesOf)
  const working: WorkingRoute[] = []
  for (const route of all) {
    const found = yield* checkRoute(check, route, all)
    if (found !== undefined) working.push(found)
  }
  for (const service of check.backends.keys())
    if (service.spec.type === 'LoadBalancer' || service.spec.type === 'NodePort')
      checkAdmission(check, service, service, service.spec.ports ?? [])
  return working
}

function* checkRoute(
  check: NetworkCheck,
  route: IngressRoute,
  all: readonly IngressRoute[]
): Task<WorkingRoute | undefined> {
  const { ledger } = check
  const { ingress, backend, host, path } = route
  const name = objectName(ingress)
  const untested = (reason: string): undefined =>
    void ledger.untested(name, `The route ${route.name} of ${name} ${reason}.`, route.name)
  // The AWS load balancer controller takes such a backend from an annotation.
  if (backend.service === undefined || backend.service.port?.name === 'use-annotation')
    return untested('does not lead to a Service')
  const service = check.backends.keys().find(each => serviceName(each) === backendName(route))
  if (service === undefined) return void recordMissingService(check, route, all)
  if (!ledger.isExercised(serviceName(service))) return void ledger.untestedWith(name, serviceName(service))
  const wanted = backend.service.port
  const ports = service.spec.ports ?? []
  const port = ports.find(each => (wanted?.name ? each.name === wanted.name : each.port === wanted?.number))
  if (port === undefined) {
    const text = `${name} sends ${route.name} to port ${wanted?.name || wanted?.number} of ${serviceName(service)}, which has no such port. Name the Service's own port.`
    const evidence = [
      `${serviceName(service)} has the port ${ports.map(each => (each.name ? `${each.port} (${each.name})` : each.port)).join(', ')}`
    ]
    return void ledger.broken(name, { cause: 'dead-route', part: route.name, text, evidence })
  }
  checkAdmission(check, ingress, service, [port])
  if (isCanary(route)) return untested('is a canary, and no call chose it')
  if (path === undefined) return untested('is a pattern for which kabuki found no path')
  const rival = all.find(
    other => other.key === route.key && !isCanary(other) && backendName(other) !== backendName(route)
  )
  if (rival !== undefined) return untested(`also leads to ${backendName(rival)}, and only one of them gets its calls`)
  const { isAnswered, why, status } = yield* callUntilAnswered(check.host, service, {
    via: 'ingress',
    port: port.port,
    host,
    path
  })
  // An error of the application shows that the route leads to it, but cannot show later that it is healthy.
  if (!isAnswered && !isClientError(status)) return untested(`did not respond (${why})`)
  ledger.exercised(name)
  if (isAnswered) return { ...route, service, port: port.port }
  check.warnings.push(
    `The route ${route.name} of ${name} answers with the status ${status}, so it was called only before the faults. Add a --probe with \`via: ingress\` and a path that it serves.`
  )
  return undefined
}

const isCanary = ({ ingress }: IngressRoute): boolean => nginxAnnotation(ingress, 'canary') === 'true'

/** The Service may be installed separately. That is unlikely if no route leads to the application. */
function recordMissingService(
  { ledger, backends }: NetworkCheck,
  route: IngressRoute,
  all: readonly IngressRoute[]
): void {
  const name = objectName(route.ingress)
  const services = [...backends.keys()]
  const routed = new Set(all.map(backendName))
  const unrouted = services.filter(service => !routed.has(serviceName(service)))
  const fact = `${name} sends ${route.name} to ${backendName(route)}, which is not in the manifests`
  const text = `${fact}. Correct the name, or pass that Service.`
  if (services.length === 0 || unrouted.length < services.length) return ledger.untested(name, text, route.name)
  const evidence = [`no route leads to ${firstNames(unrouted.map(serviceName), listedNamesMax)}`]
  ledger.broken(name, { cause: 'dead-route', part: route.name, text, evidence })
}

/** A probe's client has no labels and no namespace, so the policies are read instead. One open port is enough. */
function checkAdmission(
  check: NetworkCheck,
  entry: Ingress | Service,
  service: Service,
  ports: readonly ServicePort[]
): void {
  const [pod] = check.backends.get(service) ?? []
  const policies = pod === undefined || pod.spec.hostNetwork === true ? [] : policiesFor(pod, 'Ingress', check.policies)
  if (pod === undefined || policies.length === 0) return
  const peers = ports.flatMap(port => {
    const { protocol = 'TCP' } = port
    return peersOn(policies, 'Ingress', { number: portNumberOf(pod, targetOf(port), protocol) ?? 0, protocol, pod })
  })
  if (peers.some(peer => Object.keys(peer).length === 0)) return
  const name = entry === service ? serviceName(service) : objectName(entry as Ingress)
  const list = firstNames(policies.map(objectName), listedNamesMax)
  if (!peers.every(isInOwnNamespace)) return check.ledger.assume(`The rules of ${list} admit the clients of ${name}.`)
  const text = `${name} is for clients from outside, but a NetworkPolicy closes its pods to everything outside their namespace. Admit those clients.`
  check.ledger.broken(name, {
    cause: 'dead-route',
    part: 'policy',
    text,
    evidence: [`these select the pods of ${serviceName(service)}: ${list}`]
  })
}
