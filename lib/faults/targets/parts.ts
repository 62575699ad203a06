// Resolves a name, glob, zone or role to machines, threads and actors.

import { machineOf } from '../../runtime/actor/index.js'
import { matchesGlob } from '../../runtime/std/index.js'
import { FaultError, NobodyLeads } from '../fault.js'
import type { NamedPart } from '../kind.js'
import { isBreakable } from '../part-conditions.js'
import { namesOf } from '../words.js'
import { nearestInWords } from './nearest.js'
import { isGlob } from './syntax.js'
import type { PartInfo, Topology } from './topology.js'

export interface Search {
  /** If true, a role matches all components that have it rather than one. This is used for `pick` and for healing. */
  readonly isForAll: boolean
  /** If true, globs and roles also match components that are down. */
  readonly takesDown: boolean
  /** True if the fault stays active, so that globs and zones also match components that are down but may restart. */
  readonly outlasts: boolean
  /** True if the caller only needs the machines of the matches. */
  readonly wantsMachines: boolean
}

const zonePrefix = 'zone/'
const listing = '`kabuki chaos list` shows all targets'

/**
 * Returns the matches without duplicates, and without any that another match contains. Throws a `FaultError` if a name
 * matches nothing.
 */
export function partsNamed(names: readonly string[], topology: Topology, search: Search): NamedPart[] {
  const found = new Set(names.flatMap(name => standsFor(name, topology, search)))
  const machines = new Set(topology.machines.map(({ name }) => name))
  const threads = new Set(topology.parts.map(({ thread }) => thread))
  const within = new Map(topology.parts.map(({ address, thread, manager }) => [address, [thread, manager]]))
  const isCovered = (name: string): boolean =>
    [machineOf(name), ...(within.get(name) ?? [])].some(outer => outer !== undefined && outer !== name && found.has(outer))
  return [...found]
    .filter(name => !isCovered(name))
    .map(name => ({ kind: machines.has(name) ? 'machine' : threads.has(name) ? 'thread' : 'actor', name }))
}

/** Returns whether this is the exact name of a machine, a thread or an actor. */
export const isOwnName = (name: string, { machines, parts }: Topology): boolean =>
  machines.some(machine => machine.name === name) || parts.some(({ address, thread }) => address === name || thread === name)

/** Returns whether a name can only refer to a machine that is not in the topology, or to something on such a machine. */
export function isStrange(name: string, { machines, parts }: Topology): boolean {
  const first = machineOf(name)
  if (isGlob(name) || /:|^(zone|leader|follower|root)$/.test(first)) return false
  return !machines.some(machine => machine.name === first) && !parts.some(({ role }) => role === first || `kube-${role}` === first)
}

function standsFor(name: string, topology: Topology, search: Search): string[] {
  if (isOwnName(name, topology)) return [name]
  if (name.startsWith(zonePrefix)) return inZone(name.slice(zonePrefix.length), topology, search)
  if (isGlob(name)) return matching(name, topology, search)
  const former = inFormerThread(name, topology, search)
  if (former.length > 0) return former
  const [said = '', standing, ...more] = (name === 'leader' || name === 'follower' ? `store:${name}` : name).split(':')
  const having = (role: string): PartInfo[] => topology.parts.filter(part => part.role === role)
  const all = having(said).length > 0 ? having(said) : having(said.replace(/^kube-/, ''))
  if (all.length === 0 || more.length > 0 || !['leader', 'follower', undefined].includes(standing)) throw unknown(name, topology, search)
  return inRole(all, standing, search).map(({ address }) => address)
}

function inZone(zone: string, { machines }: Topology, { takesDown, outlasts }: Search): string[] {
  const zones = [...new Set(machines.flatMap(machine => machine.zone ?? []))]
  if (zones.length === 0)
    throw new FaultError('no node is in a zone: start the cluster with --zones, or label nodes topology.kubernetes.io/zone')
  const found = machines.filter(machine => machine.zone !== undefined && matchesGlob(zone, machine.zone))
  if (found.length === 0) throw new FaultError(`there is no zone ${JSON.stringify(zone)}: ${namesOf(zones)}`)
  const left = found.filter(({ isGone }) => takesDown || outlasts || isGone !== true)
  return (left.length > 0 ? left : found).map(({ name }) => name)
}

const isUp = ({ state }: PartInfo): boolean => state === 'running' || state === 'paused'

/**
 * Earlier releases ran the kubelets and kube-proxies of several nodes in a thread such as `root/nodes-1-3`. Such a name
 * still resolves to those actors.
 */
function inFormerThread(name: string, { parts }: Topology, { takesDown, outlasts }: Search): string[] {
  const [, what, first, last] = /^root\/(nodes|kubelet|kube-proxy)-(\d+)-(\d+)$/.exec(name) ?? []
  const roles = what === 'nodes' ? ['kubelet', 'kube-proxy'] : [what]
  const numberOf = ({ address }: PartInfo): number => Number(/worker-(\d+)\//.exec(address)?.[1])
  const all = parts.filter(part => roles.includes(part.role) && numberOf(part) >= Number(first) && numberOf(part) <= Number(last))
  return (takesDown || outlasts || !all.some(isUp) ? all : all.filter(isUp)).map(({ address }) => address)
}

/** The actors on `root` supervise the others, so they are only matched by an explicit name or role. */
function matching(glob: string, { machines, parts }: Topology, search: Search): string[] {
  const all = parts.filter(part => machineOf(part.address) !== 'root' || (isBreakable(part) && glob.endsWith(`/${part.role}`)))
  const isHit = (part: PartInfo): boolean => isUp(part) || machineOf(part.address) === 'root' || (search.outlasts && part.state === 'down')
  const running = new Set(all.filter(isHit).flatMap(({ address }) => [address, machineOf(address)]))
  const names = [...machines.map(({ name }) => name), ...all.map(({ address }) => address)]
  const found = names.filter(name => matchesGlob(glob, name))
  if (found.length === 0) throw new FaultError(`nothing matches ${JSON.stringify(glob)}: ${nearestInWords(glob, names)}; ${listing}`)
  const left = found.filter(name => search.takesDown || search.wantsMachines || running.has(name))
  if (left.length === 0) throw new FaultError(`nothing that matches ${JSON.stringify(glob)} is running: ${listing}`)
  return left
}

function inRole(all: readonly PartInfo[], standing: string | undefined, search: Search): readonly PartInfo[] {
  const { role, address, leads, manager } = all[0] as PartInfo
  if (standing !== undefined && leads === undefined) throw new FaultError(`${role} has no leader election: name one, such as ${address}`)
  if (standing === 'follower') {
    const followers = all.filter(part => part.leads === false && isUp(part) && part.standing !== 'learner')
    if (followers.length === 0) throw new FaultError(`there is no ${role} follower: ${all.length === 1 ? 'there is only one' : listing}`)
    if (!all.some(part => part.leads === true))
      throw new NobodyLeads(`there is no ${role} leader now, and so no follower: name one, such as ${address}`)
    return search.isForAll ? followers : followers.slice(0, 1)
  }
  if (standing === undefined && all.length === 1) return all
  // A controller runs only in the controller manager that is the leader.
  if (standing === undefined && search.isForAll && (search.takesDown || manager === undefined))
    return search.takesDown || !all.some(isUp) ? all : all.filter(isUp)
  if (leads === undefined)
    throw new FaultError(`${role} is on ${all.length} machines: name ${address}, or '*/${role}' for all, or add --pick 1`)
  const leader = all.find(part => part.leads === true)
  if (leader === undefined) throw new NobodyLeads(`there is no ${role} leader now: name one, such as ${address}`)
  return [leader]
}

function unknown(name: string, { machines, parts }: Topology, { wantsMachines }: Search): FaultError {
  const own = parts.filter(isBreakable)
  const elected = own.filter(({ leads, manager }) => leads !== undefined && manager === undefined)
  const machineNames = machines.map(machine => machine.name)
  const names = [
    ...own.map(({ role }) => role),
    ...elected.flatMap(({ role }) => [`${role}:leader`, `${role}:follower`, ...(role === 'store' ? ['leader'] : [])]),
    ...machineNames,
    ...machines.flatMap(({ zone }) => (zone === undefined ? [] : [zonePrefix + zone])),
    ...(name.includes('/') ? own.map(({ address }) => address) : [])
  ]
  const near = nearestInWords(name, names)
  return wantsMachines
    ? new FaultError(`there is no machine ${JSON.stringify(name)}: ${namesOf(machineNames)}; ${near}`)
    : new FaultError(`there is no actor, thread or machine ${JSON.stringify(name)}: ${near}; ${listing}`)
}
