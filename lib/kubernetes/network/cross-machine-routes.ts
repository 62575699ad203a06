// Pure functions that compute the routes an administrator must add so that pods on all machines can reach each other,
// and which of them this machine lacks.
//
// The commands contain only addresses that were parsed and formatted again. This matters because a node writes its own
// status, and the commands are run as root.

import { cidrContains, clusterPodRange } from '../../io/sockets/index.js'
import { formatIp, isIpv4, parseIp, parseIpRange } from '../../runtime/std/index.js'
import { hostLinkCommands } from './host-veth-commands.js'
import { allStandInsRange, overlaps, standInRange } from './multi-machine-ranges.js'

/** The fields of a Node that routing needs. */
export interface RoutedNode {
  readonly metadata: { readonly name?: string }
  readonly spec?: { readonly podCIDR?: string }
  readonly status?: { readonly addresses?: readonly { readonly type: string; readonly address: string }[] }
}

/** The network state that a kabuki process with an advertised address knows without calling the API. */
export interface NetworkStatus {
  readonly address: string
  /** All kabuki processes of the cluster, including this one. */
  readonly kabukis: readonly { readonly number: number; readonly address: string }[]
  /** Whether the addresses of this machine's stand-ins are routed to it locally. */
  readonly isRouted: boolean
  /**
   * The PID of a process in the cluster's network namespace, if containers are real. `isRouted` and `routes` then
   * describe that namespace.
   */
  readonly namespacePid?: number
  /**
   * The ports that other machines cannot reach, each with the system's error code, such as `UDP 10.208.1.1:53 EACCES`.
   */
  readonly failing: readonly string[]
  /**
   * The ranges that this machine has routes to, without the default route. It is absent if the operating system does
   * not report them.
   */
  readonly routes?: readonly string[] | undefined
}

export interface RoutedMachine {
  /** The name of a real node, or `kabuki-N` for a kabuki process. */
  readonly name: string
  readonly address: string
  readonly isKabuki: boolean
  /** The machine's pod range. For a kabuki process, it also contains the DNS server. */
  readonly range: string
  readonly namespacePid?: number
}

const rangeBitsMin = 96 + 16
/** Allows ports below 1024, which Linux reserves for root. The setting applies per network namespace. */
export const lowPortsCommand = 'sysctl -w net.ipv4.ip_unprivileged_port_start=0'

/**
 * Lists the kabuki processes and then the real nodes. Simulated nodes are omitted, and so are real nodes that have no
 * address or pod range yet.
 */
export function routedMachines(
  { kabukis, namespacePid }: Pick<NetworkStatus, 'kabukis' | 'namespacePid'>,
  nodes: readonly RoutedNode[]
): RoutedMachine[] {
  const addressed = nodes.flatMap(node => {
    const ips = (node.status?.addresses ?? []).map(({ type, address }) =>
      type === 'InternalIP' ? parseIp(address) : undefined
    )
    const ip = ips.find(candidate => candidate !== undefined && isIpv4(candidate))
    return ip === undefined ? [] : [{ node, address: formatIp(ip) }]
  })
  const kabukiMachines = kabukis.map(
    ({ number, address }): RoutedMachine => ({
      name: `kabuki-${number}`,
      address,
      isKabuki: true,
      range: standInRange(number),
      ...(namespacePid !== undefined && { namespacePid })
    })
  )
  const real = addressed.flatMap(({ node, address }): RoutedMachine[] => {
    const range = realRangeOf(node)
    const isReal =
      range !== undefined &&
      ![range, allStandInsRange, '127.0.0.0/8'].some(candidate => cidrContains(candidate, address))
    return isReal ? [{ name: node.metadata.name ?? '', address, isKabuki: false, range }] : []
  })
  return [...kabukiMachines, ...real]
}

/**
 * Returns a real node's pod range if it is valid. A node could register with any range, even one that covers the whole
 * internet.
 */
function realRangeOf({ spec }: RoutedNode): string | undefined {
  const parsed = parseIpRange(spec?.podCIDR ?? '')
  if (parsed === undefined || parsed.bits < rangeBitsMin || !cidrContains(clusterPodRange, formatIp(parsed.first)))
    return undefined
  const range = `${formatIp(parsed.first)}/${parsed.bits - 96}`
  return overlaps(range, allStandInsRange) ? undefined : range
}

/** Returns the commands to run as root on the given machine. They are idempotent. */
export function routeCommands(target: Pick<RoutedMachine, 'address'>, machines: readonly RoutedMachine[]): string[] {
  const destinationsOf = ({ address, range, isKabuki }: RoutedMachine): string[] =>
    isKabuki ? [] : address === target.address ? [range] : [range, address]
  return machines.flatMap(({ address, range, isKabuki, namespacePid }) => {
    if (address !== target.address) return [`ip route replace ${range} via ${address}`]
    if (namespacePid !== undefined) return hostLinkCommands(namespacePid, machines.flatMap(destinationsOf))
    return isKabuki ? [`ip route replace local ${range} dev lo`] : []
  })
}

/** Lists what is missing for pods on different machines to reach each other, as far as this machine can detect. */
export function findNetworkProblems(network: NetworkStatus, nodes: readonly RoutedNode[]): string[] {
  const machines = routedMachines(network, nodes)
  const localMachine = machines.find(({ address }) => address === network.address)
  const hasNamespace = network.namespacePid !== undefined
  const others = machines.filter(({ address, isKabuki }) => (hasNamespace ? !isKabuki : address !== network.address))
  const isRouted = (range: string): boolean =>
    network.routes?.some(route => cidrContains(route, range.split('/')[0] as string)) ?? true
  const unrouted = others.filter(({ range }) => !isRouted(range))
  const [first] = unrouted
  const more = unrouted.length > 1 ? ` and ${unrouted.length - 1} more` : ''
  const isCutOff = localMachine !== undefined && !network.isRouted
  return [
    ...(isCutOff
      ? [
          `the ${hasNamespace ? 'link to' : 'local route'} ${localMachine.range}: other machines cannot reach the pods, kubelets and DNS of this one`
        ]
      : []),
    ...(first === undefined
      ? []
      : [`a route to the pods of ${first.name}${more}${hasNamespace ? '' : ', unless the default route leads there'}`]),
    ...findPortProblems(network.failing)
  ]
}

function findPortProblems(failing: readonly string[]): string[] {
  const portsOf = (isLow: boolean): string =>
    failing
      .flatMap(candidate => (candidate.endsWith(' EACCES') === isLow ? candidate.replace(/ \S+$/, '') : []))
      .join(', ')
  const [low, taken] = [portsOf(true), portsOf(false)]
  return [
    ...(low === '' ? [] : [`the right to ports below 1024: other machines cannot reach ${low}`]),
    ...(taken === '' ? [] : [`ports that a program of this machine has: other machines reach that program at ${taken}`])
  ]
}
