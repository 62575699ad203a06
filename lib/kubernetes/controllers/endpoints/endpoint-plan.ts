// Pure functions that compute which pods and ports back a Service, and how to distribute these endpoints over
// EndpointSlices.
//
// They follow upstream's endpointslice reconciler. Endpoints are grouped by their resolved ports. Existing slices keep
// their endpoints, are updated in place, are filled before new slices are created, and are deleted when empty. A
// Service without endpoints keeps one empty slice.
//
// This file also sets the hints for `spec.trafficDistribution` (upstream's endpointslice/trafficdist). Topology-aware
// hints depend on all endpoints together, and are computed in `zone-hints.ts`.

import { memoizeByObject } from '../../../runtime/std/index.js'
import type { Endpoint, EndpointPort, EndpointSlice, Node, Pod, Service } from '../../kinds/index.js'
import { isBeingDeleted, semanticEqual } from '../../object/index.js'
import { compareText, isPodReady, isPodTerminal } from '../pods/pod-status-predicates.js'
import { wantsZoneHints } from './zone-hints.js'

export const serviceNameLabel = 'kubernetes.io/service-name'
export const managedByLabel = 'endpointslice.kubernetes.io/managed-by'
export const sliceManager = 'endpointslice-controller.k8s.io'
export const headlessLabel = 'service.kubernetes.io/headless'

export type AddressType = 'IPv4' | 'IPv6'

export interface EndpointGroup {
  readonly ports: readonly EndpointPort[]
  readonly endpoints: readonly Endpoint[]
}

export interface SlicePlan {
  readonly create: readonly { readonly ports: readonly EndpointPort[]; readonly endpoints: readonly Endpoint[] }[]
  readonly update: readonly EndpointSlice[]
  readonly remove: readonly EndpointSlice[]
}

export function addressTypesOf(service: Service): AddressType[] {
  const families = service.spec.ipFamilies ?? ['IPv4']
  return families.filter(family => family === 'IPv4' || family === 'IPv6')
}

export const isHeadless = (service: Service): boolean => service.spec.clusterIP === 'None'

/** Returns whether the pod can be an endpoint. It must have an IP address and must not be in a terminal phase. */
export function shouldPodBeInEndpoints(pod: Pod, includeTerminating: boolean): boolean {
  if (isPodTerminal(pod)) return false
  if ((pod.status?.podIP ?? '') === '' && (pod.status?.podIPs ?? []).length === 0) return false
  return includeTerminating || !isBeingDeleted(pod)
}

export function addressesOf(pod: Pod, type: AddressType): string[] {
  const all = pod.status?.podIPs?.map(({ ip }) => ip) ?? [pod.status?.podIP ?? '']
  return all.filter(ip => ip !== '' && ip.includes(':') === (type === 'IPv6')).slice(0, 1)
}

/**
 * Resolves a Service port to a port number of the pod. Returns undefined if the pod has no port with the target's name.
 */
export function targetPortOf(pod: Pod, port: NonNullable<Service['spec']['ports']>[number]): number | undefined {
  const target = port.targetPort ?? port.port
  if (typeof target === 'number') return target === 0 ? port.port : target
  if (target === '') return port.port
  const protocol = port.protocol ?? 'TCP'
  // Sidecars are init containers that keep running.
  const sidecars = (pod.spec.initContainers ?? []).filter(({ restartPolicy }) => restartPolicy === 'Always')
  for (const container of [...pod.spec.containers, ...sidecars]) {
    for (const candidate of container.ports ?? []) {
      if (candidate.name === target && (candidate.protocol ?? 'TCP') === protocol) return candidate.containerPort
    }
  }
  return undefined
}

/** Resolves the Service's ports for one pod, omitting named ports that the pod does not have. */
export function portsOf(service: Service, pod: Pod): EndpointPort[] {
  const ports: EndpointPort[] = []
  for (const port of service.spec.ports ?? []) {
    const number = targetPortOf(pod, port)
    if (number === undefined) continue
    const { appProtocol } = port
    ports.push({
      name: port.name ?? '',
      port: number,
      protocol: port.protocol ?? 'TCP',
      ...(appProtocol === undefined ? {} : { appProtocol })
    })
  }
  return ports
}

export function endpointOf(service: Service, pod: Pod, node: Node | undefined, type: AddressType): Endpoint {
  const serving = isPodReady(pod)
  const terminating = isBeingDeleted(pod)
  // With `publishNotReadyAddresses`, every endpoint is reported as ready, even a terminating one.
  const ready = service.spec.publishNotReadyAddresses === true || (serving && !terminating)
  const { namespace, name, uid } = pod.metadata
  const zone = node?.metadata.labels?.['topology.kubernetes.io/zone'] || undefined
  const { hostname, subdomain, nodeName } = pod.spec
  const hasHostname = (hostname ?? '') !== '' && subdomain === service.metadata.name
  const hints = ready ? hintsOf(service, zone, nodeName) : undefined
  return {
    addresses: addressesOf(pod, type),
    conditions: { ready, serving, terminating },
    ...(hasHostname ? { hostname: hostname as string } : {}),
    ...(nodeName === undefined ? {} : { nodeName }),
    targetRef: { kind: 'Pod', namespace: namespace ?? '', name: name ?? '', uid: uid ?? '' },
    ...(zone === undefined ? {} : { zone }),
    ...(hints === undefined ? {} : { hints })
  }
}

const closeDistributions = ['PreferClose', 'PreferSameZone', 'PreferSameNode']

/** Returns the hints for a ready endpoint, which name the zone and node whose traffic should prefer it. */
function hintsOf(
  { metadata, spec }: Service,
  zone: string | undefined,
  nodeName: string | undefined
): Endpoint['hints'] {
  const { trafficDistribution = '' } = spec
  if (!closeDistributions.includes(trafficDistribution) || wantsZoneHints(metadata.annotations)) return undefined
  const hints: NonNullable<Endpoint['hints']> = {}
  if (zone !== undefined) hints.forZones = [{ name: zone }]
  if (trafficDistribution === 'PreferSameNode' && nodeName !== undefined) hints.forNodes = [{ name: nodeName }]
  return hints.forZones === undefined && hints.forNodes === undefined ? undefined : hints
}

interface Backend {
  readonly node: Node | undefined
  readonly ports: readonly EndpointPort[]
  readonly portsKey: string
  readonly endpoint: Endpoint
}

/** A sync follows the change of a few pods, so the results for all others are kept. */
const knownBackendsOf = memoizeByObject((_service: Service) => ({
  IPv4: new WeakMap<Pod, Backend>(),
  IPv6: new WeakMap<Pod, Backend>()
}))

function backendOf(service: Service, pod: Pod, node: Node | undefined, type: AddressType): Backend {
  const ports = portsOf(service, pod)
  return { node, ports, portsKey: portKey(ports), endpoint: endpointOf(service, pod, node, type) }
}

/**
 * Groups the endpoints of the selected pods by their ports. A pod whose node does not exist is skipped, unless the
 * Service sets `publishNotReadyAddresses`.
 */
export function desiredEndpoints(
  service: Service,
  pods: readonly Pod[],
  nodeOf: (name: string) => Node | undefined,
  type: AddressType
): EndpointGroup[] {
  const groups = new Map<string, { ports: readonly EndpointPort[]; endpoints: Endpoint[] }>()
  const knownBackends = knownBackendsOf(service)[type]
  for (const pod of pods.toSorted((a, b) => compareText(a.metadata.name, b.metadata.name))) {
    if (!shouldPodBeInEndpoints(pod, true)) continue
    const node = nodeOf(pod.spec.nodeName ?? '')
    if (node === undefined && service.spec.publishNotReadyAddresses !== true) continue
    let backend = knownBackends.get(pod)
    if (backend === undefined || backend.node !== node) {
      backend = backendOf(service, pod, node, type)
      knownBackends.set(pod, backend)
    }
    const { ports, portsKey, endpoint } = backend
    if (endpoint.addresses.length === 0) continue
    const group = groups.getOrInsert(portsKey, { ports, endpoints: [] })
    group.endpoints.push(endpoint)
  }
  return [...groups.values()]
}

/** Returns an error for each pod that `desiredEndpoints` skips because its node does not exist. */
export function missingNodeErrors(
  service: Service,
  pods: readonly Pod[],
  nodeOf: (name: string) => Node | undefined
): string[] {
  if (service.spec.publishNotReadyAddresses === true) return []
  const serviceKey = `${service.metadata.namespace}/${service.metadata.name}`
  return pods
    .filter(pod => nodeOf(pod.spec.nodeName ?? '') === undefined && shouldPodBeInEndpoints(pod, true))
    .map(
      ({ metadata, spec }) =>
        `skipping Pod ${metadata.name} for Service ${serviceKey}: Node ${spec.nodeName ?? ''} Not Found`
    )
}

/**
 * Plans which slices to create, update and delete. `existing` holds the Service's current slices of one address type.
 */
export function planSlices(
  groups: readonly EndpointGroup[],
  existing: readonly EndpointSlice[],
  perSliceMax: number
): SlicePlan {
  const plan = { create: [] as EndpointGroup[], update: [] as EndpointSlice[], remove: [] as EndpointSlice[] }
  const desiredGroups = groups.length === 0 ? [{ ports: [], endpoints: [] }] : groups
  const byPorts = Map.groupBy(existing, slice => portKey(slice.ports ?? []))
  for (const group of desiredGroups) {
    const key = portKey(group.ports)
    planGroup(plan, group, byPorts.get(key) ?? [], perSliceMax)
    byPorts.delete(key)
  }
  for (const slices of byPorts.values()) plan.remove.push(...slices)
  // Reuse a slice that would be deleted instead of creating a new one.
  for (let slice = plan.remove[0]; slice !== undefined && plan.create.length > 0; slice = plan.remove[0]) {
    const { ports, endpoints } = plan.create.pop() as EndpointGroup
    plan.update.push({ ...slice, ports: [...ports], endpoints: [...endpoints] })
    plan.remove.shift()
  }
  return plan
}

function planGroup(
  plan: { create: EndpointGroup[]; update: EndpointSlice[]; remove: EndpointSlice[] },
  group: EndpointGroup,
  slices: readonly EndpointSlice[],
  perSliceMax: number
): void {
  const unassigned = new Map(group.endpoints.map(endpoint => [endpointKey(endpoint), endpoint]))
  const drafts = slices.map(slice => {
    const endpoints: Endpoint[] = []
    for (const endpoint of slice.endpoints ?? []) {
      const desired = unassigned.get(endpointKey(endpoint))
      if (desired === undefined) continue
      unassigned.delete(endpointKey(endpoint))
      endpoints.push(desired)
    }
    return { slice, endpoints, changed: !hasEndpoints(slice, endpoints) }
  })
  const remaining = [...unassigned.values()]
  // To minimize writes, first fill the slices that must be updated anyway, and then the fullest of the others.
  const fillOrder = drafts.toSorted(
    (a, b) => Number(b.changed) - Number(a.changed) || b.endpoints.length - a.endpoints.length
  )
  for (const draft of fillOrder) {
    const freeCapacity = perSliceMax - draft.endpoints.length
    if (remaining.length === 0 || freeCapacity <= 0) continue
    if (!draft.changed && freeCapacity < remaining.length) continue
    draft.endpoints.push(...remaining.splice(0, freeCapacity))
    draft.changed = true
  }
  const isPlaceholder = group.endpoints.length === 0
  const placeholder = isPlaceholder ? drafts.find(({ endpoints }) => endpoints.length === 0) : undefined
  for (const draft of drafts) {
    if (draft.endpoints.length === 0 && draft !== placeholder) plan.remove.push(draft.slice)
    else if (draft.changed) plan.update.push({ ...draft.slice, endpoints: draft.endpoints })
  }
  while (remaining.length > 0) plan.create.push({ ports: group.ports, endpoints: remaining.splice(0, perSliceMax) })
  if (isPlaceholder && placeholder === undefined) plan.create.push(group)
}

/** The desired endpoints that each slice was last found to equal. */
const matchedEndpoints = new WeakMap<EndpointSlice, readonly Endpoint[]>()

function hasEndpoints(slice: EndpointSlice, desired: readonly Endpoint[]): boolean {
  const isEqual = semanticEqual(desired, matchedEndpoints.get(slice) ?? slice.endpoints)
  if (isEqual) matchedEndpoints.set(slice, [...desired])
  return isEqual
}

/** An endpoint is identified by its pod's UID and its addresses. */
const endpointKey = memoizeByObject(
  ({ addresses, targetRef }: Endpoint): string => `${targetRef?.uid ?? ''}/${addresses.toSorted().join(',')}`
)

const portKey = (ports: readonly EndpointPort[]): string =>
  [...ports]
    .map(
      ({ name, port, protocol, appProtocol }) => `${name ?? ''}/${port ?? ''}/${protocol ?? 'TCP'}/${appProtocol ?? ''}`
    )
    .sort()
    .join(' ')
