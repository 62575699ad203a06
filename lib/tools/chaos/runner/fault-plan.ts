// Derives the faults and clock changes of a chaos run from a seed. A target's role is chosen first, so that the single
// apiserver is targeted as often as all the controllers together.
//
// The same seed and machines always give the same faults, targets and times. Nothing depends on runtime state that
// differs between runs, such as the current leader. The set of pods changes, so a pod fault carries only a number that
// later selects a pod.

import {
  catalogue,
  type Fault,
  type FaultKind,
  type FaultName,
  faultKindOf,
  faultOptionsOf,
  formatFault
} from '../../../faults/index.js'
import { machineOf } from '../../../runtime/actor/index.js'
import { getOwn, integerBelow, pick, type Random, seededRandom } from '../../../runtime/std/index.js'

export interface LiveFault {
  /** The start time, relative to the start of the plan. */
  readonly atMs: number
  readonly kind: string
  readonly text: string
  /** The duration of the fault, or 0 if it is instantaneous. */
  readonly lastsMs: number
  /**
   * The fault to inject, which is absent for a change of the cluster's clock. Its `forMs` ends it even if the chaos run
   * is killed.
   */
  readonly fault?: Fault
  /**
   * Set if the target is a pod that is chosen at injection time. This number in [0, 1) selects one of the running pods.
   */
  readonly pod?: number
  readonly clock?: { readonly begin: object; readonly end?: object }
  /** Faults that share a key must not overlap. */
  readonly conflictKeys?: readonly string[]
}

interface LiveActor {
  readonly address: string
  readonly actor: string
  readonly thread: string
}

export interface LiveTargets {
  /** The cluster's components, without the child actors that they start. */
  readonly actors: readonly LiveActor[]
  readonly machines: readonly string[]
}

/** Describes how to generate one variant of a fault from the catalogue. */
interface FaultVariant {
  readonly action: FaultName
  readonly on: 'actor' | 'thread' | 'machine' | 'pair' | 'pod' | 'nothing'
  readonly options?: object
  readonly isBrief?: true
}

/** A fault of the catalogue may appear here under several names, one for each kind of target. */
const namedVariants: Readonly<Record<string, FaultVariant>> = {
  kill: { action: 'kill', on: 'actor', isBrief: true },
  'kill-thread': { action: 'kill', on: 'thread', isBrief: true },
  'kill-machine': { action: 'kill', on: 'machine' },
  'kill-pod': { action: 'kill', on: 'pod', isBrief: true },
  'power-off': { action: 'kill', on: 'machine', options: { power: true } },
  hold: { action: 'kill', on: 'actor' },
  pause: { action: 'pause', on: 'actor' },
  'pause-thread': { action: 'pause', on: 'thread' },
  'pause-machine': { action: 'pause', on: 'machine' },
  cut: { action: 'cut', on: 'pair' },
  'cut-one-way': { action: 'cut', on: 'pair', options: { oneWay: true } },
  isolate: { action: 'cut', on: 'machine' }
}

function defaultVariantOf({ name: action, targetType }: FaultKind<FaultName>): FaultVariant {
  if (targetType === 'component') return { action, on: 'actor' }
  return { action, on: targetType.endsWith('pod') ? 'pod' : targetType.endsWith('nothing') ? 'nothing' : 'machine' }
}

const variants: Readonly<Record<string, FaultVariant>> = {
  ...namedVariants,
  ...Object.fromEntries(
    catalogue
      .filter(({ name, endsFaults }) => endsFaults !== true && !(name in namedVariants))
      .map(kind => [kind.name, defaultVariantOf(kind)])
  )
}

/** The names that `--faults` takes. */
export const liveFaultKinds: readonly string[] = [...Object.keys(variants), 'clock-jump', 'clock-drift']

const meanGapMs = 900 // The average time between two faults.
const activeMax = 3
const restartGraceMs = 1_000 // A killed target is not targeted again for this long.
const durationRangeMs = { min: 200, max: 6_000 }
/**
 * In the temporary cluster of a chaos run, a long fault outlasts the node grace period plus the pods' toleration, and
 * so causes evictions. It can also outlast a leader's lease, which causes a leader change.
 */
const longDurationRangeMs = { min: 11_000, max: 24_000 }
const longFaultProbability = 0.2
const clockJumpRangeMs = { min: 500, max: 20_000 }
const clockDriftFactors = [0.2, 0.5, 2, 4]
/** The controllers that the clients of a chaos run keep busy. */
const targetControllers = [
  'deployment-controller',
  'replicaset-controller',
  'endpointslice-controller',
  'garbage-collector',
  'node-lifecycle-controller',
  'serviceaccount-controller'
]

/** Whether the named fault is generated only on request. */
export const isOptIn = (name: string): boolean =>
  getOwn(variants, name) !== undefined && faultKindOf(variants[name] as FaultVariant).random?.isOptIn === true

/** Whether the cluster has a possible target for the named fault. */
export const hasFaultTarget = (name: string, targets: LiveTargets): boolean =>
  getOwn(variants, name) === undefined || machinesFor(faultKindOf(variants[name] as FaultVariant), targets).length > 0

/**
 * Returns the faults sorted by start time. Each of `kinds` must satisfy `hasFaultTarget`. `scale` is the time scale of
 * the cluster's clock.
 */
export function planLiveFaults(
  seed: number,
  kinds: readonly string[],
  { actors, machines }: LiveTargets,
  { forMs, scale }: { readonly forMs: number; readonly scale: number }
): LiveFault[] {
  const random = seededRandom(seed ^ 0x62726561)
  const controllersOf = (manager: LiveActor): LiveActor[] =>
    targetControllers.map(name => ({
      address: `${machineOf(manager.address)}/${name}`,
      actor: 'controller',
      thread: manager.thread
    }))
  const targets = {
    machines,
    actors: [...actors, ...actors.filter(({ actor }) => actor === 'controller-manager').flatMap(controllersOf)]
  }
  const plan: LiveFault[] = []
  let active: { readonly untilMs: number; readonly conflictKeys: readonly string[] }[] = []
  const gapMs = (): number => 1 + integerBelow(random, 2 * meanGapMs)
  for (let atMs = gapMs(); atMs < forMs; atMs += gapMs()) {
    active = active.filter(({ untilMs }) => untilMs >= atMs)
    const kind = pick(random, kinds)
    const durationMs = randomInRange(random, random() < longFaultProbability ? longDurationRangeMs : durationRangeMs)
    const candidate = {
      atMs,
      kind,
      ...(Object.hasOwn(variants, kind)
        ? generateFault(random, kind, targets, durationMs)
        : generateClockFault(random, kind, scale, durationMs))
    }
    const conflictKeys = conflictKeysOf(candidate, targets)
    if (active.length >= activeMax || active.some(other => other.conflictKeys.some(key => conflictKeys.includes(key))))
      continue
    plan.push({ ...candidate, conflictKeys })
    active.push({ untilMs: atMs + Math.max(candidate.lastsMs, restartGraceMs), conflictKeys })
  }
  return plan
}

/**
 * Returns keys for what a fault affects. Faults that share a key are never planned to overlap, because the later one
 * would often have no effect or find its target stopped.
 */
function conflictKeysOf({ kind, fault }: LiveFault, { actors, machines }: LiveTargets): string[] {
  if (fault === undefined || fault.targets.length === 0) return [kind]
  const { targetType, heldComponents } = faultKindOf(fault)
  // A duplicated write is handled twice. If its first reply were lost or overtaken, the client would see the copy's
  // conflict although the write took effect. TCP rules that out in Kubernetes, so the API does not guard against it.
  if (fault.action === 'duplicate') return machines.map(name => `links of ${name}`)
  if (targetType === 'link') return fault.targets.map(name => `links of ${name}`)
  if (heldComponents === undefined) return [`${kind} of ${fault.targets[0]}`]
  const affected = actors.filter(({ address, thread }) =>
    [address, thread, machineOf(address)].includes(fault.targets[0] as string)
  )
  return affected.map(({ thread }) => thread)
}

type GeneratedFault = Omit<LiveFault, 'atMs' | 'kind'>

function generateFault(random: Random, name: string, targets: LiveTargets, forMs: number): GeneratedFault {
  const { action, on, options, isBrief = false } = variants[name] as FaultVariant
  const kind = faultKindOf({ action })
  const actors = targets.actors.filter(({ actor }) => kind.random?.roles?.includes(actor) !== false)
  const names = [
    ...pickTargets(random, on, machinesFor(kind, targets), actors),
    ...(kind.extraArgument ? [pick(random, kind.extraArgument.choices)] : [])
  ]
  const randomOptions = pick(random, kind.random?.options ?? [{}])
  const seed =
    on === 'nothing' && 'share' in randomOptions && 'seed' in faultOptionsOf(kind)
      ? { seed: integerBelow(random, 1_000) }
      : {}
  const flags = formatFault({ action, targets: [], ...randomOptions, ...seed }).slice(action.length)
  const targetText =
    on === 'pod' ? ' of a pod' : on === 'nothing' ? '' : ` ${names.join(on === 'pair' ? ' and ' : ' ')}`
  return {
    text: `${name}${name === 'kill-pod' ? '' : targetText}${flags}${isBrief ? '' : ` for ${forMs} ms`}`,
    lastsMs: isBrief ? 0 : forMs,
    fault: { action, targets: names, ...options, ...randomOptions, ...seed, ...(!isBrief && { forMs }) },
    ...(on === 'pod' && { pod: random() })
  }
}

function generateClockFault(random: Random, kind: string, scale: number, forMs: number): GeneratedFault {
  if (kind === 'clock-jump') {
    const advanceMs = randomInRange(random, clockJumpRangeMs)
    return { text: `${kind} by ${advanceMs} ms`, lastsMs: 0, clock: { begin: { advanceMs } } }
  }
  const factor = pick(random, clockDriftFactors)
  return {
    text: `${kind} ${factor} times for ${forMs} ms`,
    lastsMs: forMs,
    clock: { begin: { scale: factor * scale }, end: { scale } }
  }
}

/**
 * Returns the machines that a fault may target. A node fault evicts pods and may block scheduling for minutes, so it
 * always targets the last node, and never a cluster's only node.
 */
function machinesFor({ targetType, random }: FaultKind, { actors, machines }: LiveTargets): readonly string[] {
  const machinesWithRole = (role: string): string[] =>
    actors.filter(({ actor }) => actor === role).map(({ address }) => machineOf(address))
  if (targetType === 'node') return machinesWithRole('kubelet').slice(1).slice(-1)
  return random?.role === undefined ? machines : machinesWithRole(random.role)
}

function pickTargets(
  random: Random,
  on: FaultVariant['on'],
  machines: readonly string[],
  actors: readonly LiveActor[]
): string[] {
  if (on === 'pod' || on === 'nothing') return []
  if (on === 'actor' || on === 'thread') {
    const role = pick(random, [...new Set(actors.map(({ actor }) => actor))])
    const candidates = actors.filter(({ actor }) => actor === role)
    return [pick(random, candidates)[on === 'actor' ? 'address' : 'thread']]
  }
  const machine = pick(random, machines)
  const others = machines.filter(name => name !== machine)
  return on === 'pair' && others.length > 0 ? [machine, pick(random, others)] : [machine]
}

const randomInRange = (random: Random, { min, max }: { readonly min: number; readonly max: number }): number =>
  Math.round(min + (max - min) * random())
