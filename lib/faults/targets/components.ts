// Resolves a name, glob, zone, pool or role to machines, threads and actors.

import { machineOf } from '../../runtime/actor/index.js'
import { matchesGlob } from '../../runtime/std/index.js'
import { isFaultTarget } from '../down-and-paused-actors.js'
import { FaultError, NoLeaderError } from '../fault.js'
import type { ComponentTarget } from '../fault-kind-definition.js'
import { formatNames } from '../message-formatting.js'
import { formatSuggestions } from './name-suggestions.js'
import { isGlob, splitRole } from './syntax.js'
import type { ComponentInfo, FaultTopology } from './topology.js'

export interface ComponentSearch {
  /** If true, a role matches all components that have it rather than one. This is used for `pick` and for healing. */
  readonly matchesAllInRole: boolean
  /** If true, globs and roles also match components that are down. */
  readonly includesDown: boolean
  /** True if the fault stays active, so that globs and zones also match components that are down but may restart. */
  readonly outlastsRestart: boolean
  /** True if the caller only needs the machines of the matches. */
  readonly machinesOnly: boolean
}

const groupKinds = ['zone', 'pool'] as const
type GroupKind = (typeof groupKinds)[number]
const noGroupsHints: Readonly<Record<GroupKind, string>> = {
  zone: 'start the cluster with --zones, or label nodes topology.kubernetes.io/zone',
  pool: 'start the cluster with --nodes or --pool'
}
const listHint = '`kabuki chaos list` shows all targets'

/**
 * Returns the matches without duplicates, and without any that another match contains. Throws a `FaultError` if a name
 * matches nothing.
 */
export function resolveComponents(
  names: readonly string[],
  topology: FaultTopology,
  search: ComponentSearch
): ComponentTarget[] {
  const found = new Set(names.flatMap(name => resolveName(name, topology, search)))
  const machines = new Set(topology.machines.map(({ name }) => name))
  const threads = new Set(topology.parts.map(({ thread }) => thread))
  const enclosing = new Map(topology.parts.map(({ address, thread, manager }) => [address, [thread, manager]]))
  const isCovered = (name: string): boolean =>
    [machineOf(name), ...(enclosing.get(name) ?? [])].some(
      outer => outer !== undefined && outer !== name && found.has(outer)
    )
  const componentsByManager = Map.groupBy(topology.parts, ({ manager }) => manager)
  const targetOf = (name: string): ComponentTarget => {
    const kind = machines.has(name) ? 'machine' : threads.has(name) ? 'thread' : 'actor'
    const controllers = componentsByManager.get(name)?.map(({ address }) => address)
    return { kind, name, ...(controllers && { controllers }) }
  }
  return [...found].filter(name => !isCovered(name)).map(targetOf)
}

/** Throws if the name is a controller that cannot start yet, because its manager is running but no manager leads. */
export function checkManagerLeads(name: string, { parts }: FaultTopology): void {
  const controller = parts.find(({ address, state }) => address === name && state === 'not started')
  const manager = parts.find(({ address }) => address === controller?.manager)
  if (manager?.state !== 'running' || parts.some(({ role, isElected }) => role === manager.role && isElected === true))
    return
  throw new NoLeaderError(manager.role, `${name} is not running, because its manager is not the leader`)
}

/** Returns whether this is the exact name of a machine, a thread or an actor. */
export const isExactName = (name: string, { machines, parts }: FaultTopology): boolean =>
  machines.some(machine => machine.name === name) ||
  parts.some(({ address, thread }) => address === name || thread === name)

/**
 * Returns whether a name can only refer to a machine that is not in the topology, or to something on such a machine.
 */
export function isUnknownName(name: string, { machines, parts }: FaultTopology): boolean {
  const first = machineOf(name)
  if (isGlob(name) || /:|^(zone|pool|leader|follower|root)$/.test(first)) return false
  return (
    !machines.some(machine => machine.name === first) &&
    !parts.some(({ role }) => role === first || `kube-${role}` === first)
  )
}

function resolveName(name: string, topology: FaultTopology, search: ComponentSearch): string[] {
  if (isExactName(name, topology)) return [name]
  const groupKind = groupKinds.find(kind => name.startsWith(`${kind}/`))
  if (groupKind !== undefined) return resolveGroup(groupKind, name.slice(groupKind.length + 1), topology, search)
  if (isGlob(name)) return resolveGlob(name, topology, search)
  const [roleName = '', qualifier, ...more] = splitRole(name)
  const withRole = (role: string): ComponentInfo[] => topology.parts.filter(component => component.role === role)
  const all = withRole(roleName).length > 0 ? withRole(roleName) : withRole(roleName.replace(/^kube-/, ''))
  if (all.length === 0 || more.length > 0 || !['leader', 'follower', undefined].includes(qualifier))
    throw unknownTargetError(name, topology, search)
  return resolveRole(all, qualifier, search).map(({ address }) => address)
}

const groupsOf = (kind: GroupKind, machines: FaultTopology['machines']): string[] => [
  ...new Set(machines.flatMap(machine => machine[kind] ?? []))
]

/** Returns the nodes of the zones or pools that match the glob. */
function resolveGroup(
  kind: GroupKind,
  glob: string,
  { machines }: FaultTopology,
  { includesDown, outlastsRestart }: ComponentSearch
): string[] {
  const groups = groupsOf(kind, machines)
  if (groups.length === 0) throw new FaultError(`no node is in a ${kind}: ${noGroupsHints[kind]}`)
  const found = machines.filter(machine => machine[kind] !== undefined && matchesGlob(glob, machine[kind]))
  if (found.length === 0)
    throw new FaultError(`there is no ${kind} ${JSON.stringify(glob)}: the ${kind}s are ${formatNames(groups)}`)
  const eligible = found.filter(({ isGone }) => includesDown || outlastsRestart || isGone !== true)
  return (eligible.length > 0 ? eligible : found).map(({ name }) => name)
}

const isUp = ({ state }: ComponentInfo): boolean => state === 'running' || state === 'paused'

/** The actors on `root` supervise the others, so they are only matched by an explicit name or role. */
function resolveGlob(glob: string, { machines, parts }: FaultTopology, search: ComponentSearch): string[] {
  const all = parts.filter(
    component =>
      machineOf(component.address) !== 'root' || (isFaultTarget(component) && glob.endsWith(`/${component.role}`))
  )
  const isEligible = (component: ComponentInfo): boolean =>
    isUp(component) || machineOf(component.address) === 'root' || (search.outlastsRestart && component.state === 'down')
  const running = new Set(all.filter(isEligible).flatMap(({ address }) => [address, machineOf(address)]))
  const names = [...machines.map(({ name }) => name), ...all.map(({ address }) => address)]
  const found = names.filter(name => matchesGlob(glob, name))
  if (found.length === 0)
    throw new FaultError(`nothing matches ${JSON.stringify(glob)}: ${formatSuggestions(glob, names)}; ${listHint}`)
  const eligible = found.filter(name => search.includesDown || search.machinesOnly || running.has(name))
  if (eligible.length === 0)
    throw new FaultError(`nothing that matches ${JSON.stringify(glob)} is running: ${listHint}`)
  return eligible
}

function resolveRole(
  all: readonly ComponentInfo[],
  qualifier: string | undefined,
  search: ComponentSearch
): readonly ComponentInfo[] {
  const { role, address, leads, manager } = all[0] as ComponentInfo
  if (qualifier !== undefined && leads === undefined)
    throw new FaultError(`${role} has no leader election: name one, such as ${address}`)
  if (qualifier === 'follower') {
    const followers = all.filter(
      component =>
        component.leads === false && component.isElected !== true && isUp(component) && component.standing !== 'learner'
    )
    if (followers.length === 0)
      throw new FaultError(`there is no ${role} follower: ${all.length === 1 ? 'there is only one' : listHint}`)
    if (!all.some(component => component.isElected === true))
      throw new NoLeaderError(role, `there is no ${role} leader now, and so no follower: name one, such as ${address}`)
    return search.matchesAllInRole ? followers : followers.slice(0, 1)
  }
  if (qualifier === undefined && all.length === 1) return all
  // A controller runs only in the controller manager that is the leader.
  if (qualifier === undefined && search.matchesAllInRole && (search.includesDown || manager === undefined))
    return search.includesDown || !all.some(isUp) ? all : all.filter(isUp)
  if (leads === undefined)
    throw new FaultError(
      `${role} is on ${all.length} machines: name ${address}, or '*/${role}' for all, or add --pick 1`
    )
  const leader = all.find(component => component.isElected === true)
  if (leader === undefined)
    throw new NoLeaderError(role, `there is no ${role} leader now: name one, such as ${address}`)
  return [leader]
}

function unknownTargetError(
  name: string,
  { machines, parts }: FaultTopology,
  { machinesOnly }: ComponentSearch
): FaultError {
  const targetable = parts.filter(isFaultTarget)
  const elected = targetable.filter(({ leads, manager }) => leads !== undefined && manager === undefined)
  const machineNames = machines.map(machine => machine.name)
  const names = [
    ...targetable.map(({ role }) => role),
    ...elected.flatMap(({ role }) => [`${role}:leader`, `${role}:follower`, ...(role === 'store' ? ['leader'] : [])]),
    ...machineNames,
    ...groupKinds.flatMap(kind => groupsOf(kind, machines).map(group => `${kind}/${group}`)),
    ...(name.includes('/') ? targetable.map(({ address }) => address) : [])
  ]
  const suggestions = formatSuggestions(name, names)
  return machinesOnly
    ? new FaultError(`there is no machine ${JSON.stringify(name)}: ${formatNames(machineNames)}; ${suggestions}`)
    : new FaultError(`there is no actor, thread or machine ${JSON.stringify(name)}: ${suggestions}; ${listHint}`)
}
