// kill: a part dies at once. What is killed comes back by its supervisor, unless it is to stay down.
//
// Of a pod the containers that run get SIGKILL. Their kubelet starts them again, so to kill them for a time is to kill each new one too.

import { formatDuration } from '../../runtime/std/index.js'
import type { Act } from '../host.js'
import type { Aimed, FaultKind } from '../kind.js'
import { addEffect } from '../part-conditions.js'
import type { PodInfo, Topology } from '../targets/topology.js'
import { linesOf } from '../words.js'
import { container, containersMeant, imposeOnPods, type OfContainer, podsRefusal, whomOf } from './pod-options.js'

export interface KillOptions extends OfContainer {
  readonly stayDown?: boolean
  readonly power?: boolean
}

const killedCode = 137 // 128 and the number of SIGKILL.
/** After a loss of power. Longer than the store waits for its leader, as every real boot is. */
const bootMs = 1_000

export const kill: FaultKind<'kill', KillOptions> = {
  name: 'kill',
  summary: 'end it at once; its supervisor or kubelet brings it back',
  takes: 'part or pod',
  options: {
    stayDown: { type: 'flag', flag: 'stay-down', help: 'bring it back only on `chaos resume`' },
    power: { type: 'flag', flag: 'power', help: 'cut its power: nobody is told, and what its disk had not synced is lost' },
    container
  },
  refusal(aimed, topology) {
    if (aimed.hit.pods.length > 0) return podsRefusal(aimed) ?? refusalToKillPods(aimed, topology)
    return aimed.fault.container === undefined ? undefined : `--container is for pods, and ${aimed.fault.targets[0]} is none`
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

/** Undefined: it is not kept down, or it is until it is resumed. */
export function downMsOf({ stayDown, forMs, power }: KillOptions & { readonly forMs?: number | undefined }): number | undefined {
  return stayDown === true ? undefined : (forMs ?? (power === true ? bootMs : undefined))
}

function isKeptFromRunning({ fault, hit }: Aimed<KillOptions>): boolean {
  return hit.selections.length > 0 && fault.forMs !== undefined
}

const runningOf = ({ fault, hit }: Aimed<KillOptions>): readonly PodInfo[] =>
  hit.pods.filter(pod => containersMeant(pod, fault).some(({ isRunning }) => isRunning))

function refusalToKillPods(aimed: Aimed<KillOptions>, { parts }: Topology): string | undefined {
  const whom = whomOf(aimed)
  if (aimed.fault.power === true) return `${whom} has no power of its own: name its node`
  if (aimed.fault.stayDown === true) return `${whom} cannot be kept down, since its kubelet starts it again: use --for, or make it crash`
  if (isKeptFromRunning(aimed)) return undefined
  const pods = runningOf(aimed)
  if (pods.length === 0) return `${whom} does not run: \`kubectl describe pod\` says why`
  const running = new Set(parts.flatMap(({ address, state }) => (state === 'running' ? [address] : [])))
  const node = pods.find(({ node }) => !running.has(`${node}/kubelet`))?.node
  return node === undefined
    ? undefined
    : `the kubelet of ${node} does not run, so it cannot kill ${whom}: \`kabuki chaos resume ${node}\` first`
}
