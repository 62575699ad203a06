// Builds and reconciles the Endpoints and the EndpointSlice of the Service `kubernetes`.

import type { SocketAddress } from '../../../io/sockets/index.js'
import { ask, type Flow } from '../../../runtime/actor/index.js'
import { familyOf } from '../../../runtime/std/index.js'
import { type Endpoints, endpointSliceKind, endpointsKind, type Kind } from '../../kinds/index.js'
import { type ApiObject, semanticEqual } from '../../object/index.js'
import type { LoopbackClient } from '../context/loopback.js'
import { cachedEntry } from '../storage/cache-lookup.js'
import type { CacheReader } from '../storage/storage-dependencies.js'

const name = 'kubernetes'
const freshTimeoutMs = 20_000
const applySuffix = `${name}?fieldManager=kube-apiserver&force=true`

/** Returns both objects, each with the path to apply it to. If `addresses` is empty, `family` is required. */
export function kubernetesEndpoints(
  addresses: readonly string[],
  port: number,
  family = familyOf(addresses[0] as string)
) {
  const ports = [{ name: 'https', port, protocol: 'TCP' }]
  return [
    {
      kind: endpointSliceKind as unknown as Kind,
      path: `/apis/discovery.k8s.io/v1/namespaces/default/endpointslices/${applySuffix}`,
      object: {
        apiVersion: 'discovery.k8s.io/v1',
        kind: 'EndpointSlice',
        metadata: { name, labels: { 'kubernetes.io/service-name': name } },
        addressType: family,
        endpoints: addresses.map(address => ({ addresses: [address], conditions: { ready: true } })),
        ports
      }
    },
    {
      kind: endpointsKind as unknown as Kind,
      path: `/api/v1/namespaces/default/endpoints/${applySuffix}`,
      object: {
        apiVersion: 'v1',
        kind: 'Endpoints',
        metadata: { name, labels: { 'endpointslice.kubernetes.io/skip-mirror': 'true' } },
        subsets: addresses.length === 0 ? [] : [{ addresses: addresses.map(ip => ({ ip })), ports }]
      }
    }
  ]
}

/** Writes the objects that differ from the cache. It does not retry, because it is called periodically. */
export function* reconcileEndpoints(
  reader: CacheReader,
  send: LoopbackClient,
  addresses: readonly string[],
  port: number
): Flow<void> {
  // Upstream writes the Endpoints before the EndpointSlice.
  for (const { kind, path, object } of kubernetesEndpoints(addresses, port).toReversed()) {
    const stored = cachedEntry(reader, kind, name, 'default')?.object() as
      | (ApiObject & Record<string, unknown>)
      | undefined
    const { metadata: _, apiVersion: __, kind: ___, ...desired } = object
    if (!Object.entries(desired).every(([field, value]) => semanticEqual(stored?.[field], value)))
      yield* send('PATCH', path, object)
  }
}

/** Returns undefined if the Endpoints do not exist. */
function listedAddresses(reader: CacheReader): string[] | undefined {
  const stored = cachedEntry(reader, endpointsKind as unknown as Kind, name, 'default')?.object() as
    | Endpoints
    | undefined
  return stored && (stored.subsets ?? []).flatMap(({ addresses = [] }) => addresses.map(({ ip }) => ip))
}

/** Empties the Endpoints if they list only this server, as upstream's last server does when it stops. */
export function* leaveEndpoints(
  reader: CacheReader,
  send: LoopbackClient,
  { address, port }: SocketAddress
): Flow<void> {
  const fresh = yield* ask(reader.ctx.self, freshTimeoutMs, 'fresh')
  if (!fresh.ok || listedAddresses(reader)?.join() !== address) return
  for (const { path, object } of kubernetesEndpoints([], port, familyOf(address))) yield* send('PATCH', path, object)
}
