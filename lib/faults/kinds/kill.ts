// The `kill` fault stops a machine, thread or actor immediately. Its supervisor restarts it unless it must stay down.
// For a pod, the running containers get SIGKILL. The kubelet restarts them, so a kill with a duration also kills each
// new container.

import { ask, type Flow, machineOf } from '../../runtime/actor/index.js'
import { formatDuration } from '../../runtime/std/index.js'
import { actorsIn, addEffect } from '../down-and-paused-actors.js'
import { FaultError } from '../fault.js'
import type { FaultKind, ResolvedFault } from '../fault-kind-definition.js'
import { type FaultMiss, podMisses, realContainerMisses, runtimeMisses } from '../fault-misses.js'
import type { HostAction } from '../injector-backend-interface.js'
import { formatLines } from '../message-formatting.js'
import { podKeyOf } from '../targets/pods.js'
import type { FaultTopology, PodInfo } from '../targets/topology.js'
import {
  addPodConditions,
  type ContainerFilter,
  container,
  containerMisses,
  containerOptionRejection,
  containersIn,
  describePodTargets,
  formatPodTarget,
  kubeletOf,
  kubeletTimeoutMs,
  notRunningRejection,
  podsRejection,
  runningPodsOf,
  selectedContainers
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
  traits: ['outage', 'diagnosed', 'silencing', 'noun'],
  options: {
    stayDown: { type: 'flag', flag: 'stay-down', help: 'keep it down until `chaos resume`' },
    power: { type: 'flag', flag: 'power', help: 'cut its power: peers are not notified, and unsynced data is lost' },
    container
  },
  rejection(resolved, topology) {
    if (resolved.hit.pods.length > 0) return podsRejection(resolved) ?? podKillRejection(resolved, topology)
    return containerOptionRejection(resolved)
  },
  misses(resolved, topology) {
    const { fault, hit } = resolved
    if (hit.parts.length === 0) return containerMisses(resolved)
    return [...realContainerMisses(hit, topology), ...(fault.power === true ? volumeMisses(resolved, topology) : [])]
  },
  warnings(resolved, topology) {
    const { fault, hit } = resolved
    if (hit.parts.length > 0) return fault.power === true ? volumeWarnings(resolved, topology) : []
    if (isRepeatedPodKill(resolved)) return []
    // A container that does not run has nothing to be killed, in Kubernetes too.
    const running = new Set(runningPodsOf(resolved))
    const idle = hit.pods.filter(
      pod => !running.has(pod) && pod.hasEnded !== true && selectedContainers(pod, fault).length > 0
    )
    const reason = fault.container === undefined ? 'are not running' : `do not run the container ${fault.container}`
    return podMisses(idle, reason).map(({ text }) => text)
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
    const { power = false, stayDown = false, forMs } = resolved.fault
    const pods = isRepeatedPodKill(resolved) ? [] : runningPodsOf(resolved)
    return [
      ...resolved.hit.parts.map(({ name }): HostAction => ({ act: 'kill', target: name, power, stayDown, forMs })),
      ...pods.map(
        (pod): HostAction => ({ act: 'run', flow: () => killPod(pod, resolved.fault), killedPod: podKeyOf(pod) })
      )
    ]
  },
  resultMessage: (resolved, descriptions) =>
    isRepeatedPodKill(resolved)
      ? `killed ${describePodTargets(resolved)}, and again at each start for ${formatDuration(resolved.fault.forMs ?? 0)}`
      : formatLines(descriptions),
  sentence: ({ targets: [target], power }) => (power === true ? `You cut the power of ${target}` : `You kill ${target}`)
}

function* killPod(pod: PodInfo, filter: ContainerFilter): Flow<string | FaultError> {
  const podName = formatPodTarget(pod.namespace, pod.name)
  const killed = yield* ask(kubeletOf(pod), kubeletTimeoutMs, 'killPod', containersIn(pod, filter))
  if (!killed.ok && killed.error.code !== 'not found') {
    const message = `the kubelet of ${pod.node} did not confirm that it killed ${podName}: ${killed.error.code}`
    return new FaultError(message, ['targets', 0])
  }
  if (!killed.ok || killed.value.length === 0) return `${podName} has no running containers left`
  return `killed ${killed.value.join(', ')} in ${podName}; its restart policy now applies`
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

/** Returns the machines whose volumes lose power, and their faulty volumes. */
function unpoweredVolumesOf({ hit }: ResolvedFault, topology: FaultTopology) {
  const names = hit.parts.map(({ name }) => name)
  const runtimes = actorsIn(names, topology.parts).filter(({ address }) => /\/(shim|runc)$/.test(address))
  const machines = [...names, ...runtimes.map(({ address }) => machineOf(address))]
  return { machines, faulty: (topology.faultyVolumes ?? []).filter(({ machine }) => machines.includes(machine)) }
}

function volumeMisses(resolved: ResolvedFault, topology: FaultTopology): FaultMiss[] {
  const { machines, faulty } = unpoweredVolumesOf(resolved, topology)
  const aspect = 'unsynced data'
  if (faulty.length > 0) return [{ text: 'only claims of the StorageClass faulty lose data', aspect, places: machines }]
  const describe = (containers: string): string => `the volumes of ${containers} lose no unsynced data`
  return runtimeMisses({ ...resolved.hit, machines }, topology, aspect, ['runc', 'program', 'stand-in'], describe)
}

function volumeWarnings(resolved: ResolvedFault, topology: FaultTopology): string[] {
  const { faulty } = unpoweredVolumesOf(resolved, topology)
  if (faulty.some(({ detectsSync }) => !detectsSync))
    return ['without perl, kabuki misses sync and syncfs calls and loses their data: install perl']
  const couldBeFaulty = topology.runtimes?.includes('runc') === true && volumeMisses(resolved, topology).length > 0
  return faulty.length === 0 && couldBeFaulty ? ['to test that loss, use claims of the StorageClass faulty'] : []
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
