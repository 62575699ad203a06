// Live faults: what befalls a running cluster, drawn from a seed out of what its control can do.
//
// Guarantee: the same seed and the same machines give the same faults, on the same targets, at the same times. Nothing is drawn from what a
// cluster does, such as who leads: that differs from run to run.
//
// Targets are drawn by what they are first, so that the one apiserver is hit as often as the many controllers together.

import { machineOf } from '../../runtime/actor/index.js'
import { integerBelow, type Random, seededRandom, unreachable } from '../../runtime/std/index.js'

export const liveFaultKinds = [
  'kill', // An actor; its supervisor brings it back.
  'kill-thread',
  'kill-machine',
  'power-off', // A machine, with what its disks had not synced; back after a while.
  'hold', // An actor stays dead for a while.
  'pause',
  'pause-thread',
  'pause-machine',
  'cut', // Between two machines.
  'isolate', // A machine from all others.
  'slow', // A machine's links.
  'clock-jump',
  'clock-drift'
] as const
export type LiveFaultKind = (typeof liveFaultKinds)[number]

export interface ControlCall {
  readonly method: 'chaos' | 'clock'
  readonly params: Readonly<Record<string, unknown>>
}

export interface LiveFault {
  /** Since the plan began. */
  readonly atMs: number
  readonly kind: LiveFaultKind
  readonly text: string
  readonly begin: ControlCall
  /** What ends it, after so long. */
  readonly end: ControlCall | undefined
  readonly lastsMs: number
}

interface LiveActor {
  readonly address: string
  readonly actor: string
  readonly thread: string
}

export interface LiveTargets {
  /** The components: not what they start. */
  readonly actors: readonly LiveActor[]
  readonly machines: readonly string[]
}

const everyMs = 900 // On average.
const activeMax = 3
const restartMs = 1_000 // What was killed is left alone so long.
const lastsMs = { min: 200, max: 6_000 }
/** Longer than an own cluster's node grace and its pods' toleration together, then pods are evicted; or than a lease, then another leads. */
const longMs = { min: 11_000, max: 24_000 }
const longShare = 0.2
const slowMs = { min: 5, max: 150 }
const jumpMs = { min: 500, max: 20_000 }
const scales = [0.2, 0.5, 2, 4]
/** Those that the users of a run keep at work. */
const controllers = [
  'deployment-controller',
  'replicaset-controller',
  'endpointslice-controller',
  'garbage-collector',
  'node-lifecycle-controller',
  'serviceaccount-controller'
]

/** In the order of time. `scale`: of the cluster's clock. */
export function planLiveFaults(
  seed: number,
  kinds: readonly LiveFaultKind[],
  { actors, machines }: LiveTargets,
  { forMs, scale }: { readonly forMs: number; readonly scale: number }
): LiveFault[] {
  const random = seededRandom(seed ^ 0x62726561)
  const below = (manager: LiveActor): LiveActor[] =>
    controllers.map(name => ({ address: `${machineOf(manager.address)}/${name}`, actor: 'controller', thread: manager.thread }))
  const targets = { machines, actors: [...actors, ...actors.filter(({ actor }) => actor === 'controller-manager').flatMap(below)] }
  const plan: LiveFault[] = []
  let active: { readonly untilMs: number; readonly places: readonly string[] }[] = []
  const gapMs = (): number => 1 + integerBelow(random, 2 * everyMs)
  for (let atMs = gapMs(); atMs < forMs; atMs += gapMs()) {
    active = active.filter(({ untilMs }) => untilMs >= atMs)
    const fault = drawFault(random, pick(random, kinds), targets, atMs, scale)
    const places = placesOf(fault, targets)
    if (active.length >= activeMax || active.some(other => other.places.some(place => places.includes(place)))) continue
    plan.push(fault)
    active.push({ untilMs: atMs + Math.max(fault.lastsMs, restartMs), places })
  }
  return plan
}

/** Two faults of one place do not overlap: the end of one would lift the other, or the second would find nothing that runs. */
function placesOf({ kind, begin }: LiveFault, { actors }: LiveTargets): string[] {
  if (begin.method === 'clock') return [kind]
  const names = begin.params.targets as readonly string[]
  if (kind === 'cut' || kind === 'isolate' || kind === 'slow') return names.map(name => `links of ${name}`)
  const hit = actors.filter(({ address, thread }) => [address, thread, machineOf(address)].some(name => names.includes(name)))
  return hit.map(({ thread }) => thread)
}

function drawFault(random: Random, kind: LiveFaultKind, targets: LiveTargets, atMs: number, scale: number): LiveFault {
  const lasts = between(random, random() < longShare ? longMs : lastsMs)
  const machine = pick(random, targets.machines)
  const actor = drawActor(random, targets)
  const chaos = (action: string, names: readonly string[], more: object = {}): ControlCall => ({
    method: 'chaos',
    params: { action, targets: names, ...more }
  })
  const fault = (target: string, begin: ControlCall, end?: ControlCall): LiveFault => {
    const text = `${kind} ${target}${end === undefined ? '' : ` for ${lasts} ms`}`
    return { atMs, kind, text, begin, end, lastsMs: end === undefined ? 0 : lasts }
  }
  switch (kind) {
    case 'kill':
      return fault(actor.address, chaos('kill', [actor.address]))
    case 'kill-thread':
      return fault(actor.thread, chaos('kill', [actor.thread]))
    case 'kill-machine':
      return fault(machine, chaos('kill', [machine], { stayDown: true }), chaos('resume', [machine]))
    case 'power-off':
      return fault(machine, chaos('kill', [machine], { stayDown: true, power: true }), chaos('resume', [machine]))
    case 'hold':
      return fault(actor.address, chaos('kill', [actor.address], { stayDown: true }), chaos('resume', [actor.address]))
    case 'pause':
      return fault(actor.address, chaos('pause', [actor.address]), chaos('resume', [actor.address]))
    case 'pause-thread':
      return fault(actor.thread, chaos('pause', [actor.thread]), chaos('resume', [actor.thread]))
    case 'pause-machine':
      return fault(machine, chaos('pause', [machine]), chaos('resume', [machine]))
    case 'cut': {
      const others = targets.machines.filter(name => name !== machine)
      const pair = others.length === 0 ? [machine] : [machine, pick(random, others)]
      return fault(pair.join(' and '), chaos('cut', pair), chaos('heal', pair))
    }
    case 'isolate':
      return fault(machine, chaos('cut', [machine]), chaos('heal', [machine]))
    case 'slow':
      return fault(machine, chaos('slow', [machine], { delayMs: between(random, slowMs) }), chaos('heal', [machine]))
    case 'clock-jump': {
      const advanceMs = between(random, jumpMs)
      return fault(`by ${advanceMs} ms`, { method: 'clock', params: { advanceMs } })
    }
    case 'clock-drift': {
      const factor = pick(random, scales)
      return fault(`${factor} times`, { method: 'clock', params: { scale: factor * scale } }, { method: 'clock', params: { scale } })
    }
    default:
      return unreachable(kind)
  }
}

function drawActor(random: Random, { actors }: LiveTargets): LiveActor {
  const what = pick(random, [...new Set(actors.map(({ actor }) => actor))])
  return pick(
    random,
    actors.filter(({ actor }) => actor === what)
  )
}

const pick = <V>(random: Random, of: readonly V[]): V => of[integerBelow(random, of.length)] as V

const between = (random: Random, { min, max }: { readonly min: number; readonly max: number }): number =>
  Math.round(min + (max - min) * random())
