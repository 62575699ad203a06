// Pure checks of whether a pod that is bound to this node may run here. The scheduler makes the same checks, but a
// client that sets `nodeName` bypasses it. The checks, their order, reasons and messages follow upstream
// (pkg/kubelet/lifecycle/predicate.go).

import { isProvidedByClaim } from '../../devices/index.js'
import type { Gates } from '../../feature-gates/index.js'
import type { Pod } from '../../kinds/index.js'
import {
  addResources,
  compileRequired,
  type HostPort,
  hostPorts,
  matchesRequired,
  type NodeFacts,
  noResources,
  podRequests,
  portsConflict,
  type Resources,
  toleratesTaint
} from '../../scheduler/index.js'
import { isMirror } from '../static-pods/mirror-pod.js'

export interface PodRejection {
  readonly reason: string
  readonly message: string
}

/** A request for more of a resource than the node has free. */
export interface ResourceShortage {
  readonly resource: string
  readonly requested: number // CPU is in millicores. All other resources are in whole units.
  readonly used: number
  readonly capacity: number
}

interface FitResult {
  readonly shortages: readonly ResourceShortage[]
  /** The first failed check of node affinity, host ports or taints, if any. */
  readonly predicateFailure: PodRejection | undefined
}

/** The resources and host ports that one pod reserves on its node. */
export interface PodReservation {
  readonly requests: Resources
  readonly ports: readonly HostPort[]
}

export const reservationOf = (pod: Pod): PodReservation => ({
  requests: podRequests(pod.spec).requests,
  ports: hostPorts(pod)
})

/** Tracks the resources and host ports that the admitted pods reserve on a node. */
export class NodeLoad {
  readonly requested = noResources()
  readonly #reservations = new Map<string, PodReservation>()

  get pods(): number {
    return this.#reservations.size
  }

  has(uid: string): boolean {
    return this.#reservations.has(uid)
  }

  add(pod: Pod, reservation = reservationOf(pod)): void {
    const uid = pod.metadata.uid ?? ''
    if (this.#reservations.has(uid)) return
    this.#reservations.set(uid, reservation)
    addResources(this.requested, reservation.requests, 1)
  }

  /** Releases the pod's reservation and returns it. */
  remove(uid: string): PodReservation | undefined {
    const reservation = this.#reservations.get(uid)
    if (reservation === undefined) return undefined
    this.#reservations.delete(uid)
    addResources(this.requested, reservation.requests, -1)
    return reservation
  }

  conflicts(ports: readonly HostPort[]): boolean {
    if (ports.length === 0) return false
    for (const reservation of this.#reservations.values())
      if (reservation.ports.some(taken => ports.some(port => portsConflict(port, taken)))) return true
    return false
  }
}

export const checkPodFits = (pod: Pod, reservation: PodReservation, node: NodeFacts, load: NodeLoad): FitResult => ({
  shortages: shortagesOf(reservation, node, load).filter(({ resource }) => !isProvidedByClaim(pod, resource)),
  predicateFailure: checkPredicates(pod, reservation, node, load)
})

/**
 * Rejects a pod that is meant for another operating system. This rejection takes precedence over the resource and
 * predicate checks.
 */
export function checkPodOs({ metadata, spec }: Pod): PodRejection | undefined {
  const label = metadata.labels?.['kubernetes.io/os']
  if (label !== undefined && label !== 'linux') {
    const message = "Failed to admit pod as the `kubernetes.io/os` label doesn't match node label"
    return { reason: 'PodOSSelectorNodeLabelDoesNotMatch', message }
  }
  if (spec.os === undefined || spec.os.name === 'linux') return undefined
  return { reason: 'PodOSNotSupported', message: "Failed to admit pod as the OS field doesn't match node OS" }
}

/** The sysctls that a pod may set without an allowlist entry on its node (upstream's pkg/kubelet/sysctl). */
const safeSysctls = new Set([
  'kernel.shm_rmid_forced',
  'net.ipv4.ip_local_port_range',
  'net.ipv4.tcp_syncookies',
  'net.ipv4.ping_group_range',
  'net.ipv4.ip_unprivileged_port_start',
  'net.ipv4.ip_local_reserved_ports',
  'net.ipv4.tcp_keepalive_time',
  'net.ipv4.tcp_fin_timeout',
  'net.ipv4.tcp_keepalive_intvl',
  'net.ipv4.tcp_keepalive_probes',
  'net.ipv4.tcp_rmem',
  'net.ipv4.tcp_wmem'
])

const safeSysctlsSince137 = ['net.ipv4.tcp_slow_start_after_idle', 'net.ipv4.tcp_notsent_lowat']

export function checkSysctls({ spec }: Pod, gates?: Gates): PodRejection | undefined {
  for (const { name } of spec.securityContext?.sysctls ?? []) {
    const dottedName = name.replaceAll('/', '.')
    const isNet = dottedName.startsWith('net.')
    const usesHostNamespace = isNet ? spec.hostNetwork === true : spec.hostIPC === true
    const isSafe = safeSysctls.has(dottedName) || (safeSysctlsSince137.includes(dottedName) && gates?.has('1.37'))
    const detail = isSafe ? `not allowed with host ${isNet ? 'net' : 'ipc'} enabled` : 'not allowlisted'
    if (usesHostNamespace || !isSafe)
      return { reason: 'SysctlForbidden', message: `forbidden sysctl: "${dottedName}" ${detail}` }
  }
  return undefined
}

export const shortageRejection = ({ resource, requested, used, capacity }: ResourceShortage): PodRejection => ({
  reason: `OutOf${resource}`,
  message: `Node didn't have enough resource: ${resource}, requested: ${requested}, used: ${used}, capacity: ${capacity}`
})

function shortagesOf({ requests }: PodReservation, { allocatable }: NodeFacts, load: NodeLoad): ResourceShortage[] {
  const shortages: ResourceShortage[] = []
  const check = (resource: string, requested: number, used: number, capacity: number): void => {
    if (requested > 0 && requested > capacity - used) shortages.push({ resource, requested, used, capacity })
  }
  check('pods', 1, load.pods, allocatable.pods)
  check('cpu', requests.milliCpu, load.requested.milliCpu, allocatable.milliCpu)
  check('memory', requests.memory, load.requested.memory, allocatable.memory)
  check('ephemeral-storage', requests.ephemeralStorage, load.requested.ephemeralStorage, allocatable.ephemeralStorage)
  for (const [name, amount] of requests.scalars) {
    const capacity = allocatable.scalars.get(name)
    // An extended resource that the node does not advertise is skipped, because it may be a cluster-level resource.
    if (capacity !== undefined || !name.includes('/'))
      check(name, amount, load.requested.scalars.get(name) ?? 0, capacity ?? 0)
  }
  return shortages
}

const predicateRejection = (name: string, detail: string): PodRejection => ({
  reason: name,
  message: `Predicate ${name} failed: ${detail}`
})

export function checkNodeAffinity({ spec }: Pod, node: NodeFacts): PodRejection | undefined {
  const terms = spec.affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms
  const required = compileRequired(spec.nodeSelector, terms)
  if (required === undefined || matchesRequired(required, node)) return undefined
  return predicateRejection('NodeAffinity', "node(s) didn't match Pod's node affinity/selector")
}

function checkPredicates(
  pod: Pod,
  { ports }: PodReservation,
  node: NodeFacts,
  load: NodeLoad
): PodRejection | undefined {
  const mismatch = checkNodeAffinity(pod, node)
  if (mismatch !== undefined) return mismatch
  if (load.conflicts(ports))
    return predicateRejection('NodePorts', "node(s) didn't have free ports for the requested pod ports")
  return checkTaints(pod, node)
}

/** Static pods run despite any taint. */
export function checkTaints(pod: Pod, node: NodeFacts): PodRejection | undefined {
  if (isMirror(pod)) return undefined
  const hasUntoleratedTaint = node.taints.some(
    taint => taint.effect === 'NoExecute' && !toleratesTaint(pod.spec.tolerations ?? [], taint)
  )
  return hasUntoleratedTaint
    ? predicateRejection('TaintToleration', "node(s) had taints that the pod didn't tolerate")
    : undefined
}
