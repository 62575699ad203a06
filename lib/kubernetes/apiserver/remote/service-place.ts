// Resolves a Service to the address of one of its pods, for the requests that this server sends itself.

import type { Destination } from '../../../io/sockets/index.js'
import { type EndpointSlice, type Endpoints, endpointSliceKind, type Service } from '../../kinds/index.js'
import { endpointAt } from '../../network/index.js'
import { type ApiObject, errors } from '../../object/index.js'
import { keyOf } from '../resources/catalogue.js'
import { entriesOf } from '../storage/lookup.js'
import type { CacheReader } from '../storage/storage.js'

export type Place = Destination

interface ServiceName {
  readonly namespace: string
  readonly name: string
  /** A port number or a port name. */
  readonly port: string
}

/** Returns a core/v1 object from the watch cache, or undefined if it does not exist. */
export function coreObject<T extends ApiObject>(reader: CacheReader, plural: string, namespace: string, name: string): T | undefined {
  const resource = reader.catalogue.get('', 'v1', plural)
  const cacher = resource && reader.cache.cacherOf(resource.stored)
  return resource && (cacher?.get(keyOf(resource, namespace, name))?.object() as T | undefined)
}

export const portNumber = (text: string): number | undefined => (/^\d{1,5}$/.test(text) ? Number(text) : undefined)

/**
 * Picks a random ready endpoint, or throws a `StatusError` that says what is missing. `called` is the Service name as
 * the client wrote it.
 */
export function placeOfService(reader: CacheReader, { namespace, name, port }: ServiceName, called = name): Place {
  const found = placesOfService(reader, { namespace, name, port })
  const place = found?.[Math.floor(reader.ctx.random() * found.length)]
  if (place === undefined) throw errors.serviceUnavailable(`no endpoints available for service "${called}"`)
  return place
}

/**
 * Returns all ready endpoints, or undefined if the Service has neither Endpoints nor EndpointSlices yet. Throws a
 * `StatusError` if the Service or port does not exist.
 */
export function placesOfService(reader: CacheReader, { namespace, name, port }: ServiceName): readonly Place[] | undefined {
  const service = coreObject<Service>(reader, 'services', namespace, name)
  if (service === undefined) throw errors.notFound({ group: '', resource: 'services' }, name)
  const number = portNumber(port)
  const asked = (service.spec.ports ?? []).find(one => one.port === number)
  if (number !== undefined && asked === undefined) throw errors.serviceUnavailable(`no service port ${number} found for service "${name}"`)
  const portName = asked === undefined ? port : (asked.name ?? '')
  const isMeant = (one: { readonly name?: string }): boolean => (one.name ?? '') === portName
  const endpoints = coreObject<Endpoints>(reader, 'endpoints', namespace, name)
  if (endpoints !== undefined)
    return (endpoints.subsets ?? []).flatMap(({ addresses = [], ports = [] }) =>
      ports.filter(isMeant).flatMap(one => addresses.map(({ ip, targetRef }) => endpointAt(ip, one.port, targetRef)))
    )
  const slices = slicesOf(reader, namespace, name)
  if (slices.length === 0) return undefined
  return slices.flatMap(({ endpoints: all = [], ports = [] }) => {
    const ready = all.filter(({ conditions }) => conditions?.ready !== false)
    return ports
      .filter(isMeant)
      .flatMap(one =>
        one.port === undefined ? [] : ready.map(({ addresses, targetRef }) => endpointAt(addresses[0] ?? '', one.port as number, targetRef))
      )
  })
}

/** Lists a Service's EndpointSlices. A Service with manually managed slices has no Endpoints object. */
const slicesOf = (reader: CacheReader, namespace: string, name: string): readonly EndpointSlice[] =>
  entriesOf(reader, endpointSliceKind, namespace)
    .filter(entry => entry.labels?.['kubernetes.io/service-name'] === name)
    .map(entry => entry.object() as EndpointSlice)
