// The `kill` fault stops a machine, thread or actor immediately. Its supervisor restarts it unless it must stay down. For a pod, the
// running containers get SIGKILL. The kubelet restarts them, so a kill with a duration also kills each new container.

import { machineOf } from '../../runtime/actor/index.js'
import { formatDuration } from '../../runtime/std/index.js'
import type { Act } from '../host.js'
import type { Aimed, FaultKind } from '../kind.js'
import { actorsIn, addEffect } from '../part-conditions.js'
import type { Topology } from '../targets/topology.js'
import { podWarnings, runtimeWarnings } from '../warnings.js'
import { linesOf } from '../words.js'
import {
  container,
  containerRefusal,
  containerWarnings,
  imposeOnPods,
  type OfContainer,
  podsRefusal,
  runningOf,
  runningRefusal,
  whomOf
} from './pod-options.js'
import { proxyWarnings } from './proxy-warnings.js'

export interface KillOptions extends OfContainer {
  readonly stayDown?: boolean
  readonly power?: boolean
}

const killedCode = 137 // 128 plus the number of SIGKILL.
/** Boot time after a power loss. Like a real boot, it is longer than the store's election timeout. */
const bootMs = 1_000

export const kill: FaultKind<'kill', KillOptions> = {
  name: 'kill',
  summary: 'kill the target; its supervisor or kubelet restarts it',
  takes: 'part or pod',
  options: {
    stayDown: { type: 'flag', flag: 'stay-down', help: 'keep it down until `chaos resume`' },
    power: { type: 'flag', flag: 'power', help: 'cut its power: peers are not notified, and unsynced data is lost' },
    container
  },
  refusal(aimed, topology) {
    if (aimed.hit.pods.length > 0) return podsRefusal(aimed) ?? refusalToKillPods(aimed, topology)
    return containerRefusal(aimed)
  },
  warnings(aimed, topology) {
    const { fault, hit } = aimed
    if (hit.parts.length > 0) return [...(fault.power === true ? volumeWarnings(aimed, topology) : []), ...proxyWarnings(aimed, topology)]
    if (isKeptFromRunning(aimed)) return containerWarnings(aimed)
    const running = new Set(runningOf(aimed))
    const missed = hit.pods.filter(pod => !running.has(pod) && pod.hasEnded !== true)
    return podWarnings(missed, fault.container === undefined ? 'are not running' : `do not run the container ${fault.container}`)
  },
  lasts: aimed => isKeptFromRunning(aimed) || aimed.fault.stayDown === true || downMsOf(aimed.fault) !== undefined,
  holds: ({ hit }) => (hit.parts.length === 0 ? undefined : hit.parts.map(({ name }) => name)),
  impose(conditions, aimed) {
    const { fault, hit } = aimed
    imposeOnPods(conditions, aimed, { effect: 'crash', exitCode: killedCode })
    addEffect(conditions.parts, hit.held, 'isDown')
    if (fault.power !== true) return
    addEffect(conditions.parts, hit.held, 'hasNoPower')
    for (const { kind, name } of hit.parts) if (kind === 'machine' && !conditions.unpowered.includes(name)) conditions.unpowered.push(name)
  },
  endsAfterMs: downMsOf,
  acts(aimed) {
    const { power = false, stayDown = false, forMs, container } = aimed.fault
    const pods = isKeptFromRunning(aimed) ? [] : runningOf(aimed)
    return [
      ...aimed.hit.parts.map(({ name }): Act => ({ act: 'kill', target: name, power, stayDown, forMs })),
      ...pods.map(({ namespace, name, node }): Act => ({ act: 'killPod', node, pod: { namespace, name, ...(container && { container }) } }))
    ]
  },
  done: (aimed, said) =>
    isKeptFromRunning(aimed)
      ? `killed ${whomOf(aimed)}, and again at each start for ${formatDuration(aimed.fault.forMs ?? 0)}`
      : linesOf(said),
  sentence: ({ targets: [target], power }) => (power === true ? `You cut the power of ${target}` : `You kill ${target}`)
}

/** Returns how long the target stays down. Returns undefined if it restarts immediately or stays down until it is resumed. */
export function downMsOf({ stayDown, forMs, power }: KillOptions & { readonly forMs?: number | undefined }): number | undefined {
  return stayDown === true ? undefined : (forMs ?? (power === true ? bootMs : undefined))
}

function volumeWarnings({ hit }: Aimed, topology: Topology): string[] {
  const names = hit.parts.map(({ name }) => name)
  const runtimes = actorsIn(names, topology.parts).filter(({ address }) => /\/(containers|runc)$/.test(address))
  const machines = [...hit.machines, ...runtimes.map(({ address }) => machineOf(address))]
  return runtimeWarnings(
    { ...hit, machines },
    topology,
    ['runc', 'program', 'stand-in'],
    containers => `the volumes of ${containers} lose no unsynced data`
  )
}

function isKeptFromRunning({ fault, hit }: Aimed<KillOptions>): boolean {
  return hit.selections.length > 0 && fault.forMs !== undefined
}

function refusalToKillPods(aimed: Aimed<KillOptions>, topology: Topology): string | undefined {
  const whom = whomOf(aimed)
  if (aimed.fault.power === true) return `${whom} has no power of its own: name its node`
  if (aimed.fault.stayDown === true) return `${whom} cannot be kept down, because its kubelet restarts it: use --for, or the crash fault`
  return isKeptFromRunning(aimed) ? undefined : runningRefusal(aimed, topology)
}
