// Pure functions that compute which pods and ports back a Service, and how to distribute these endpoints over
// EndpointSlices.
//
// They follow upstream's endpointslice reconciler. Endpoints are grouped by their resolved ports. Existing slices keep
// their endpoints, are updated in place, are filled before new slices are created, and are deleted when empty. A
// Service without endpoints keeps one empty slice.
//
// This file also sets the hints for `spec.trafficDistribution` (upstream's endpointslice/trafficdist). Topology-aware
// hints depend on all endpoints together, and are computed in `zone-hints.ts`.

import { addTo } from '../../../runtime/std/index.js'
import type { Endpoint, EndpointPort, EndpointSlice, Node, Pod, Service } from '../../kinds/index.js'
import { isBeingDeleted, semanticEqual } from '../../object/index.js'
import { compareText, isPodReady, isPodTerminal } from '../pods/pod-state.js'
import { wantsZoneHints } from './zone-hints.js'

export const serviceNameLabel = 'kubernetes.io/service-name'
export const managedByLabel = 'endpointslice.kubernetes.io/managed-by'
export const sliceManager = 'endpointslice-controller.k8s.io'
export const headlessLabel = 'service.kubernetes.io/headless'

export type AddressType = 'IPv4' | 'IPv6'

export interface DesiredGroup {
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
export function isReachable(pod: Pod, terminatingToo: boolean): boolean {
  if (isPodTerminal(pod)) return false
  if ((pod.status?.podIP ?? '') === '' && (pod.status?.podIPs ?? []).length === 0) return false
  return terminatingToo || !isBeingDeleted(pod)
}

export function addressesOf(pod: Pod, type: AddressType): string[] {
  const all = pod.status?.podIPs?.map(({ ip }) => ip) ?? [pod.status?.podIP ?? '']
  return all.filter(ip => ip !== '' && ip.includes(':') === (type === 'IPv6')).slice(0, 1)
}

/** Resolves a Service port to a port number of the pod. Returns undefined if the pod has no port with the target's name. */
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
  const named = (hostname ?? '') !== '' && subdomain === service.metadata.name
  const hints = ready ? hintsOf(service, zone, nodeName) : undefined
  return {
    addresses: addressesOf(pod, type),
    conditions: { ready, serving, terminating },
    ...(named ? { hostname: hostname as string } : {}),
    ...(nodeName === undefined ? {} : { nodeName }),
    targetRef: { kind: 'Pod', namespace: namespace ?? '', name: name ?? '', uid: uid ?? '' },
    ...(zone === undefined ? {} : { zone }),
    ...(hints === undefined ? {} : { hints })
  }
}

const closeDistributions = ['PreferClose', 'PreferSameZone', 'PreferSameNode']

/** Returns the hints for a ready endpoint, which name the zone and node whose traffic should prefer it. */
function hintsOf({ metadata, spec }: Service, zone: string | undefined, nodeName: string | undefined): Endpoint['hints'] {
  const { trafficDistribution = '' } = spec
  if (!closeDistributions.includes(trafficDistribution) || wantsZoneHints(metadata.annotations)) return undefined
  const hints: NonNullable<Endpoint['hints']> = {}
  if (zone !== undefined) hints.forZones = [{ name: zone }]
  if (trafficDistribution === 'PreferSameNode' && nodeName !== undefined) hints.forNodes = [{ name: nodeName }]
  return hints.forZones === undefined && hints.forNodes === undefined ? undefined : hints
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
): DesiredGroup[] {
  const groups = new Map<string, { ports: readonly EndpointPort[]; endpoints: Endpoint[] }>()
  for (const pod of [...pods].sort((a, b) => compareText(a.metadata.name, b.metadata.name))) {
    if (!isReachable(pod, true) || addressesOf(pod, type).length === 0) continue
    const node = nodeOf(pod.spec.nodeName ?? '')
    if (node === undefined && service.spec.publishNotReadyAddresses !== true) continue
    const ports = portsOf(service, pod)
    const key = portKey(ports)
    const group = groups.get(key) ?? { ports, endpoints: [] }
    groups.set(key, group)
    group.endpoints.push(endpointOf(service, pod, node, type))
  }
  return [...groups.values()]
}

/** Plans which slices to create, update and delete. `existing` holds the Service's current slices of one address type. */
export function planSlices(groups: readonly DesiredGroup[], existing: readonly EndpointSlice[], perSliceMax: number): SlicePlan {
  const plan = { create: [] as DesiredGroup[], update: [] as EndpointSlice[], remove: [] as EndpointSlice[] }
  const wanted = groups.length === 0 ? [{ ports: [], endpoints: [] }] : groups
  const byPorts = new Map<string, EndpointSlice[]>()
  for (const slice of existing) {
    const key = portKey(slice.ports ?? [])
    addTo(byPorts, key, slice)
  }
  for (const group of wanted) {
    const key = portKey(group.ports)
    planGroup(plan, group, byPorts.get(key) ?? [], perSliceMax)
    byPorts.delete(key)
  }
  for (const slices of byPorts.values()) plan.remove.push(...slices)
  // Reuse a slice that would be deleted instead of creating a new one.
  for (let slice = plan.remove[0]; slice !== undefined && plan.create.length > 0; slice = plan.remove[0]) {
    const { ports, endpoints } = plan.create.pop() as DesiredGroup
    plan.update.push({ ...slice, ports: [...ports], endpoints: [...endpoints] })
    plan.remove.shift()
  }
  return plan
}

function planGroup(
  plan: { create: DesiredGroup[]; update: EndpointSlice[]; remove: EndpointSlice[] },
  group: DesiredGroup,
  slices: readonly EndpointSlice[],
  perSliceMax: number
): void {
  const left = new Map(group.endpoints.map(endpoint => [endpointKey(endpoint), endpoint]))
  const kept = slices.map(slice => {
    const endpoints: Endpoint[] = []
    for (const endpoint of slice.endpoints ?? []) {
      const desired = left.get(endpointKey(endpoint))
      if (desired === undefined) continue
      left.delete(endpointKey(endpoint))
      endpoints.push(desired)
    }
    return { slice, endpoints, changed: !semanticEqual(endpoints, slice.endpoints ?? []) }
  })
  const rest = [...left.values()]
  // To minimize writes, first fill the slices that must be updated anyway, and then the fullest of the others.
  const order = [...kept].sort((a, b) => Number(b.changed) - Number(a.changed) || b.endpoints.length - a.endpoints.length)
  for (const one of order) {
    const room = perSliceMax - one.endpoints.length
    if (rest.length === 0 || room <= 0) continue
    if (!one.changed && room < rest.length) continue
    one.endpoints.push(...rest.splice(0, room))
    one.changed = true
  }
  const isPlaceholder = group.endpoints.length === 0
  const placeholder = isPlaceholder ? kept.find(({ endpoints }) => endpoints.length === 0) : undefined
  for (const one of kept) {
    if (one.endpoints.length === 0 && one !== placeholder) plan.remove.push(one.slice)
    else if (one.changed) plan.update.push({ ...one.slice, endpoints: one.endpoints })
  }
  while (rest.length > 0) plan.create.push({ ports: group.ports, endpoints: rest.splice(0, perSliceMax) })
  if (isPlaceholder && placeholder === undefined) plan.create.push(group)
}

/** An endpoint is identified by its pod's UID and its addresses. */
const endpointKey = ({ addresses, targetRef }: Endpoint): string => `${targetRef?.uid ?? ''}/${[...addresses].sort().join(',')}`

const portKey = (ports: readonly EndpointPort[]): string =>
  [...ports]
    .map(({ name, port, protocol, appProtocol }) => `${name ?? ''}/${port ?? ''}/${protocol ?? 'TCP'}/${appProtocol ?? ''}`)
    .sort()
    .join(' ')
