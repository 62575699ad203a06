// Pure functions that compute the router's hosts, paths and certificates from the cluster's Ingresses.
//
// The router serves Ingresses that have no class or whose class names this router. It also serves the `nginx` class,
// because the real ingress-nginx controller cannot run here.

import type { Destination } from '../../../io/sockets/index.js'
import type { Lister } from '../../client/index.js'
import type { EndpointSlice, Ingress, IngressClass, Secret, Service } from '../../kinds/index.js'
import type { Canary, RoutedCertificate, RoutedHost, RoutedPath, RouteOptions } from '../../network/index.js'
import { endpointAt } from '../../network/index.js'
import { objectKey } from '../../object/index.js'
import { serviceNameLabel } from '../endpoints/endpoint-plan.js'
import { canaryOf, isCanary, type NginxAnnotations, nginxAnnotationsOf, routeOptionsOf } from './ingress-annotations.js'

export interface IngressInputs {
  readonly ingresses: Iterable<Ingress>
  readonly classes: Iterable<IngressClass>
  readonly services: ReadonlyMap<string, Service> // Keyed by `namespace/name`.
  readonly slices: Iterable<EndpointSlice>
  readonly secrets: Pick<Lister<Secret>, 'get'>
}

export const routerClass = 'kabuki.dev/ingress'
const emulatedClassNames = ['nginx']
const servedControllerNames = [routerClass, 'k8s.io/ingress-nginx']
const classAnnotation = 'kubernetes.io/ingress.class'

export function isIngressServed({ metadata, spec }: Ingress, classes: Iterable<IngressClass>): boolean {
  const name = spec.ingressClassName ?? metadata.annotations?.[classAnnotation]
  if (name === undefined) return true
  const ingressClass = [...classes].find(candidate => candidate.metadata.name === name)
  return ingressClass === undefined
    ? emulatedClassNames.includes(name)
    : servedControllerNames.includes(ingressClass.spec?.controller ?? '')
}

type Backend = NonNullable<Ingress['spec']['defaultBackend']>

export function buildRoutes(inputs: IngressInputs): {
  readonly hosts: readonly RoutedHost[]
  readonly certificates: readonly RoutedCertificate[]
} {
  const slices = Map.groupBy(
    inputs.slices,
    slice => `${slice.metadata.namespace}/${slice.metadata.labels?.[serviceNameLabel]}`
  )
  const hosts: RoutedHost[] = []
  const certificates: RoutedCertificate[] = []
  const classes = [...inputs.classes]
  const served = [...inputs.ingresses].filter(ingress => isIngressServed(ingress, classes))
  const endpointsFor = (ingress: Ingress) => (backend: Backend | undefined) =>
    endpointsOf(backend, ingress.metadata.namespace ?? '', inputs.services, slices)
  const canaries = canariesOf(served, endpointsFor)
  for (const ingress of served) {
    if (isCanary(ingress)) continue
    const { spec } = ingress
    const annotations = nginxAnnotationsOf(ingress)
    const endpoints = endpointsFor(ingress)
    const ingressCertificates = certificatesOf(ingress, inputs.secrets)
    certificates.push(...ingressCertificates)
    const isSecure = (host: string): boolean =>
      annotations['force-ssl-redirect'] === 'true' ||
      (ingressCertificates.some(candidate => candidate.host === host) && annotations['ssl-redirect'] !== 'false')
    const settings = pathSettings(annotations, routeOptionsOf(ingress, inputs.secrets))
    for (const { host = '', http } of spec.rules ?? []) {
      const paths = (http?.paths ?? []).map(({ path = '/', pathType, backend }) => {
        const isExact = pathType === 'Exact'
        return {
          path,
          isExact,
          endpoints: endpoints(backend),
          ...settings(isExact, canaries.get(routeKey(host, path)))
        }
      })
      const aliases =
        host === '' ? [] : (annotations['server-alias'] ?? '').split(',').flatMap(alias => alias.trim() || [])
      for (const name of [host, ...aliases]) hosts.push({ host: name.toLowerCase(), paths, isSecure: isSecure(host) })
    }
    if (spec.defaultBackend !== undefined)
      hosts.push({
        host: '',
        paths: [{ path: '/', isExact: false, endpoints: endpoints(spec.defaultBackend) }],
        isSecure: false
      })
  }
  return { hosts, certificates }
}

/** Returns a function that computes the settings of one path from the Ingress's annotations. */
function pathSettings(annotations: NginxAnnotations, options: RouteOptions | undefined) {
  const rewrite = annotations['rewrite-target']
  // As in ingress-nginx, all paths except Exact ones are regular expressions if `use-regex` is set or the rewrite
  // target uses a capture group.
  const hasPatterns = rewrite?.includes('$') === true || annotations['use-regex'] === 'true'
  return (isExact: boolean, canary: Canary | undefined): Partial<RoutedPath> => ({
    ...(hasPatterns && !isExact && { isPattern: true as const }),
    ...(rewrite !== undefined && { rewrite }),
    ...((options ?? canary) !== undefined && { options: { ...options, ...(canary !== undefined && { canary }) } })
  })
}

const routeKey = (host: string, path: string): string => `${host.toLowerCase()}${path}`

/**
 * Returns the canary backends, keyed by host and path. A canary only receives traffic if a regular Ingress has the same
 * host and path.
 */
function canariesOf(
  ingresses: readonly Ingress[],
  endpointsFor: (ingress: Ingress) => (backend: Backend | undefined) => readonly Destination[]
): ReadonlyMap<string, Canary> {
  const canaries = new Map<string, Canary>()
  for (const ingress of ingresses.filter(isCanary))
    for (const { host = '', http } of ingress.spec.rules ?? [])
      for (const { path = '/', backend } of http?.paths ?? [])
        canaries.set(routeKey(host, path), canaryOf(ingress, endpointsFor(ingress)(backend)))
  return canaries
}

function certificatesOf({ metadata, spec }: Ingress, secrets: Pick<Lister<Secret>, 'get'>): RoutedCertificate[] {
  return (spec.tls ?? []).flatMap(({ hosts = [], secretName }) => {
    const data = secrets.get(`${metadata.namespace}/${secretName}`)?.data
    const [certPem, keyPem] = [data?.['tls.crt'], data?.['tls.key']].map(text =>
      text === undefined ? '' : decodePem(text)
    )
    if (!certPem || !keyPem) return []
    const hostNames = hosts.length > 0 ? hosts : (spec.rules ?? []).map(({ host = '' }) => host)
    return hostNames.map(host => ({ host: host.toLowerCase(), certPem, keyPem }))
  })
}

const decodePem = (base64: string): string => atob(base64) // `atob` is sufficient because PEM is ASCII.

function endpointsOf(
  backend: Backend | undefined,
  namespace: string,
  services: ReadonlyMap<string, Service>,
  slices: ReadonlyMap<string, readonly EndpointSlice[]>
): readonly Destination[] {
  const key = `${namespace}/${backend?.service?.name}`
  const backendPort = backend?.service?.port
  const port = services
    .get(key)
    ?.spec.ports?.find(({ name, port: number }) =>
      backendPort?.name === undefined ? number === backendPort?.number : name === backendPort.name
    )
  if (port === undefined) return []
  return (slices.get(key) ?? []).flatMap(({ endpoints, ports }) => {
    const target = ports?.find(({ name = '' }) => name === (port.name ?? ''))?.port
    const ready = (endpoints ?? []).filter(({ conditions }) => conditions?.ready !== false)
    if (target === undefined) return []
    return ready.flatMap(({ addresses, targetRef }) =>
      addresses.slice(0, 1).map(address => endpointAt(address, target, targetRef))
    )
  })
}

/** Indexes objects by `namespace/name`. If a key occurs twice, the last object wins. */
export const indexByKey = <T extends { metadata: { namespace?: string; name?: string } }>(
  objects: Iterable<T>
): ReadonlyMap<string, T> => new Map([...objects].map(object => [objectKey(object.metadata), object]))
