// Replaces every address of an exported cluster with one of the new cluster, so that nothing connects to the old one.

import type { Node, Pod, Service } from '../../../kubernetes/kinds/index.js'
import { addressIn, nodeAddressIn } from '../../../kubernetes/network/index.js'
import { familyOf, formatIp, type IpRange, ipAt, parseIpRange } from '../../../runtime/std/index.js'
import type { ObjectSet } from '../object-set.js'
import { isFinished } from '../pod-specs.js'

/** The first address of a node's prefix is the node's own. */
const firstPodIndex = 2
/** The addresses below this are kept for Services that ask for one, such as the cluster's DNS. */
const firstServiceIndex = 16
/** RFC 6761 reserves this top-level domain. */
const unresolvableName = 'hidden.invalid'

/** `prefixesByNode` has the address prefixes of each node with a machine, the primary IP family first. */
export function assignAddresses(
  objects: ObjectSet,
  prefixesByNode: ReadonlyMap<string, readonly string[]>,
  serviceRange: string
): void {
  for (const node of objects.list('Node')) assignNode(node, prefixesByNode.get(node.metadata.name ?? '') ?? [])
  for (const [node = '', pods] of Map.groupBy(objects.list('Pod'), ({ spec }) => spec.nodeName))
    assignPods(pods, prefixesByNode.get(node) ?? [])
  const range = parseIpRange(serviceRange) as IpRange
  const services = objects.list('Service')
  if (firstServiceIndex + services.length >= 2 ** (128 - range.bits) - 1)
    throw new Error(`the export's ${services.length} Services do not fit into ${serviceRange}: choose a larger range`)
  for (const [index, service] of services.entries())
    assignService(service, formatIp(ipAt(range, firstServiceIndex + index)))
}

function assignNode(node: Node, prefixes: readonly string[]): void {
  const { podCIDR: _range, podCIDRs: _ranges, ...spec } = node.spec ?? {}
  const { daemonEndpoints: _port, volumesInUse: _used, images: _images, ...status } = node.status ?? {}
  const podCIDRs = prefixes.map(prefix => (familyOf(prefix) === 'IPv4' ? `${prefix}.0/24` : `${prefix}/64`))
  node.spec = { ...spec, ...(podCIDRs[0] !== undefined && { podCIDR: podCIDRs[0], podCIDRs }) }
  node.status = {
    ...status,
    addresses: prefixes.map(prefix => ({ address: nodeAddressIn(prefix), type: 'InternalIP' }))
  }
}

function assignPods(pods: readonly Pod[], prefixes: readonly string[]): void {
  const hostIPs = prefixes.map(prefix => ({ ip: nodeAddressIn(prefix) }))
  let index = firstPodIndex
  for (const pod of pods) {
    const { hostIP: _host, hostIPs: _hosts, podIP: _ip, podIPs: _ips, ...status } = pod.status ?? {}
    pod.status = { phase: 'Pending', ...status }
    if (hostIPs[0] === undefined || isFinished(pod) || status.containerStatuses === undefined) continue
    Object.assign(pod.status, { hostIP: hostIPs[0].ip, hostIPs })
    const podIPs = pod.spec.hostNetwork ? hostIPs : prefixes.map(prefix => ({ ip: addressIn(prefix, index) }))
    Object.assign(pod.status, { podIP: podIPs[0]?.ip, podIPs })
    if (!pod.spec.hostNetwork) index++
  }
}

function assignService(service: Service, address: string): void {
  const { externalIPs: _external, loadBalancerIP: _balancer, ...spec } = service.spec
  service.status = { loadBalancer: {} }
  service.spec = spec
  if (spec.externalName !== undefined) spec.externalName = unresolvableName
  if (spec.type === 'ExternalName') return
  const clusterIP = spec.clusterIP === 'None' ? 'None' : address
  Object.assign(spec, {
    clusterIP,
    clusterIPs: [clusterIP],
    ipFamilies: [familyOf(address)],
    ipFamilyPolicy: 'SingleStack'
  })
}
