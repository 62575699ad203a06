// The `kill` fault stops a machine, thread or actor immediately. Its supervisor restarts it unless it must stay down.
// For a pod, the running containers get SIGKILL. The kubelet restarts them, so a kill with a duration also kills each
// new container.

import { machineOf } from '../../runtime/actor/index.js'
import { formatDuration } from '../../runtime/std/index.js'
import { actorsIn, addEffect } from '../down-and-paused-actors.js'
import type { FaultKind, ResolvedFault } from '../fault-kind-definition.js'
import { podWarnings, realContainerWarnings, runtimeWarnings } from '../fault-limitation-warnings.js'
import type { HostAction } from '../injector-backend-interface.js'
import { formatLines } from '../message-formatting.js'
import type { FaultTopology } from '../targets/topology.js'
import {
  addPodConditions,
  type ContainerFilter,
  container,
  containerOptionRejection,
  containerWarnings,
  describePodTargets,
  notRunningRejection,
  podsRejection,
  runningPodsOf
} from './pod-faults.js'

export interface KillOptions extends ContainerFilter {
  readonly stayDown?: boolean
  readonly power?: boolean
}

const killedCode = 137 // 128 plus the number of SIGKILL.
/** Boot time after a power loss. Like a real boot, it is longer than the store's election timeout. */
const bootMs = 1_000

export const kill: FaultKind<'kill', KillOptions> = {
  name: 'kill',
  summary: 'kill the target; its supervisor or kubelet restarts it',
  targetType: 'part or pod',
  options: {
    stayDown: { type: 'flag', flag: 'stay-down', help: 'keep it down until `chaos resume`' },
    power: { type: 'flag', flag: 'power', help: 'cut its power: peers are not notified, and unsynced data is lost' },
    container
  },
  rejection(resolved, topology) {
    if (resolved.hit.pods.length > 0) return podsRejection(resolved) ?? podKillRejection(resolved, topology)
    return containerOptionRejection(resolved)
  },
  warnings(resolved, topology) {
    const { fault, hit } = resolved
    if (hit.parts.length > 0)
      return [
        ...realContainerWarnings(hit, topology),
        ...(fault.power === true ? volumeWarnings(resolved, topology) : [])
      ]
    if (isRepeatedPodKill(resolved)) return containerWarnings(resolved)
    const running = new Set(runningPodsOf(resolved))
    const unaffected = hit.pods.filter(pod => !running.has(pod) && pod.hasEnded !== true)
    return podWarnings(
      unaffected,
      fault.container === undefined ? 'are not running' : `do not run the container ${fault.container}`
    )
  },
  needsRunningComponent: ({ stayDown, forMs }) => stayDown !== true && forMs === undefined,
  staysActive: resolved =>
    isRepeatedPodKill(resolved) || resolved.fault.stayDown === true || downtimeMsOf(resolved.fault) !== undefined,
  heldComponents: ({ hit }) => (hit.parts.length === 0 ? undefined : hit.parts.map(({ name }) => name)),
  addConditions(conditions, resolved) {
    const { fault, hit } = resolved
    addPodConditions(conditions, resolved, { effect: 'crash', exitCode: killedCode })
    addEffect(conditions.parts, hit.held, 'isDown')
    if (fault.power !== true) return
    addEffect(conditions.parts, hit.held, 'hasNoPower')
    for (const { kind, name } of hit.parts)
      if (kind === 'machine' && !conditions.unpowered.includes(name)) conditions.unpowered.push(name)
  },
  endsAfterMs: downtimeMsOf,
  actions(resolved) {
    const { power = false, stayDown = false, forMs, container } = resolved.fault
    const pods = isRepeatedPodKill(resolved) ? [] : runningPodsOf(resolved)
    return [
      ...resolved.hit.parts.map(({ name }): HostAction => ({ act: 'kill', target: name, power, stayDown, forMs })),
      ...pods.map(
        ({ namespace, name, node }): HostAction => ({
          act: 'killPod',
          node,
          pod: { namespace, name, ...(container && { container }) }
        })
      )
    ]
  },
  resultMessage: (resolved, descriptions) =>
    isRepeatedPodKill(resolved)
      ? `killed ${describePodTargets(resolved)}, and again at each start for ${formatDuration(resolved.fault.forMs ?? 0)}`
      : formatLines(descriptions),
  sentence: ({ targets: [target], power }) => (power === true ? `You cut the power of ${target}` : `You kill ${target}`)
}

/**
 * Returns how long the target stays down. Returns undefined if it restarts immediately or stays down until it is
 * resumed.
 */
export function downtimeMsOf({
  stayDown,
  forMs,
  power
}: KillOptions & { readonly forMs?: number | undefined }): number | undefined {
  return stayDown === true ? undefined : (forMs ?? (power === true ? bootMs : undefined))
}

function volumeWarnings({ hit }: ResolvedFault, topology: FaultTopology): string[] {
  const names = hit.parts.map(({ name }) => name)
  const runtimes = actorsIn(names, topology.parts).filter(({ address }) => /\/(shim|runc)$/.test(address))
  const machines = [...names, ...runtimes.map(({ address }) => machineOf(address))]
  const faulty = (topology.faultyVolumes ?? []).filter(({ machine }) => machines.includes(machine))
  const syncWarnings = faulty.every(({ detectsSync }) => detectsSync)
    ? []
    : ['without perl, kabuki misses sync and syncfs calls and loses their data: install perl']
  if (faulty.length > 0) return ['only claims of the StorageClass faulty lose data', ...syncWarnings]
  const warnings = runtimeWarnings(
    { ...hit, machines },
    topology,
    ['runc', 'program', 'stand-in'],
    containers => `the volumes of ${containers} lose no unsynced data`
  )
  const hasFaultyClass = warnings.length > 0 && topology.runtimes?.includes('runc') === true
  return hasFaultyClass ? [...warnings, 'to test that loss, use claims of the StorageClass faulty'] : warnings
}

function isRepeatedPodKill({ fault, hit }: ResolvedFault<KillOptions>): boolean {
  return hit.selections.length > 0 && fault.forMs !== undefined
}

function podKillRejection(resolved: ResolvedFault<KillOptions>, topology: FaultTopology): string | undefined {
  const subject = describePodTargets(resolved)
  if (resolved.fault.power === true) return `${subject} has no power of its own: name its node`
  if (resolved.fault.stayDown === true)
    return `${subject} cannot be kept down, because its kubelet restarts it: use --for, or the crash fault`
  return isRepeatedPodKill(resolved) ? undefined : notRunningRejection(resolved, topology)
}
