// Resolves a Service to the address of one of its pods, for the requests that this server sends itself.

import type { Destination } from '../../../io/sockets/index.js'
import { type EndpointSlice, type Endpoints, endpointSliceKind, type Service } from '../../kinds/index.js'
import { endpointAt } from '../../network/index.js'
import { type ApiObject, errors } from '../../object/index.js'
import { keyOf } from '../resources/catalogue.js'
import { entriesOf } from '../storage/cache-lookup.js'
import type { CacheReader } from '../storage/storage-dependencies.js'

export interface EndpointDestination extends Destination {
  /** The name of the pod that has this address, if the endpoint refers to one. */
  readonly pod?: string | undefined
}

function destinationOf(
  address: string,
  port: number,
  targetRef: { readonly kind?: string; readonly name?: string } | undefined
): EndpointDestination {
  return { ...endpointAt(address, port, targetRef), ...(targetRef?.kind === 'Pod' && { pod: targetRef.name }) }
}

interface ServicePortRef {
  readonly namespace: string
  readonly name: string
  /** A port number or a port name. */
  readonly port: string
}

/** Returns a core/v1 object from the watch cache, or undefined if it does not exist. */
export function getCachedCoreObject<T extends ApiObject>(
  reader: CacheReader,
  plural: string,
  namespace: string,
  name: string
): T | undefined {
  const resource = reader.catalogue.get('', 'v1', plural)
  const cacher = resource && reader.cache.cacherOf(resource.stored)
  return resource && (cacher?.get(keyOf(resource, namespace, name))?.object() as T | undefined)
}

export const parsePortNumber = (text: string): number | undefined => (/^\d{1,5}$/.test(text) ? Number(text) : undefined)

/**
 * Picks a random ready endpoint, or throws a `StatusError` that says what is missing. `displayName` is the Service name
 * as the client wrote it.
 */
export function pickServiceEndpoint(
  reader: CacheReader,
  { namespace, name, port }: ServicePortRef,
  displayName = name
): EndpointDestination {
  const endpoints = listServiceEndpoints(reader, { namespace, name, port })
  const endpoint = endpoints?.[Math.floor(reader.ctx.random() * endpoints.length)]
  if (endpoint === undefined) throw errors.serviceUnavailable(`no endpoints available for service "${displayName}"`)
  return endpoint
}

/**
 * Returns all ready endpoints, or undefined if the Service has neither Endpoints nor EndpointSlices yet. Throws a
 * `StatusError` if the Service or a numbered port does not exist. An unknown port name matches no endpoints.
 */
export function listServiceEndpoints(
  reader: CacheReader,
  { namespace, name, port }: ServicePortRef
): readonly EndpointDestination[] | undefined {
  const service = getCachedCoreObject<Service>(reader, 'services', namespace, name)
  if (service === undefined) throw errors.notFound({ group: '', resource: 'services' }, name)
  const number = parsePortNumber(port)
  const servicePort = (service.spec.ports ?? []).find(candidate => candidate.port === number)
  if (number !== undefined && servicePort === undefined)
    throw errors.serviceUnavailable(`no service port ${number} found for service "${name}"`)
  const portName = servicePort === undefined ? port : (servicePort.name ?? '')
  const matchesPortName = (candidate: { readonly name?: string }): boolean => (candidate.name ?? '') === portName
  const endpoints = getCachedCoreObject<Endpoints>(reader, 'endpoints', namespace, name)
  if (endpoints !== undefined)
    return (endpoints.subsets ?? []).flatMap(({ addresses = [], ports = [] }) =>
      ports
        .filter(matchesPortName)
        .flatMap(candidate => addresses.map(({ ip, targetRef }) => destinationOf(ip, candidate.port, targetRef)))
    )
  const slices = slicesOf(reader, namespace, name)
  if (slices.length === 0) return undefined
  return slices.flatMap(({ endpoints: all = [], ports = [] }) => {
    const ready = all.filter(({ conditions }) => conditions?.ready !== false)
    return ports
      .filter(matchesPortName)
      .flatMap(candidate =>
        candidate.port === undefined
          ? []
          : ready.map(({ addresses, targetRef }) =>
              destinationOf(addresses[0] ?? '', candidate.port as number, targetRef)
            )
      )
  })
}

/** Lists a Service's EndpointSlices. A Service with manually managed slices has no Endpoints object. */
const slicesOf = (reader: CacheReader, namespace: string, name: string): readonly EndpointSlice[] =>
  entriesOf(reader, endpointSliceKind, namespace)
    .filter(entry => entry.labels?.['kubernetes.io/service-name'] === name)
    .map(entry => entry.object() as EndpointSlice)
