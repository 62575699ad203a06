// Turns a planned fault into a fault of the catalogue, by choosing its targets and options.
//
// Guarantee: the choice depends only on the planned fault and the candidates. If the candidates differ between two
// runs, a fault mostly keeps its target, which helps to shrink a failing run.

import { machineOf } from '../../runtime/actor/index.js'
import { forkSeed, integerBelow, pick, type Random, seededRandom } from '../../runtime/std/index.js'
import { type Fault, type FaultName, faultKindOf } from '../catalogue.js'
import type { TargetType } from '../fault-kind-definition.js'
import type { FaultVariant, RandomOptions } from './names.js'
import type { PlannedFault } from './plan.js'

export interface CandidateActor {
  readonly address: string
  readonly role: string
  readonly thread: string
}

/** What random faults may target. */
export interface FaultCandidates {
  readonly machines: readonly string[]
  readonly actors: readonly CandidateActor[]
  /** True if there are other machines, whose links only a fault of the whole network may affect. */
  readonly hasBystanders?: boolean
  /** The address of the store's leader. */
  readonly leader?: string | undefined
  /** The fraction of the faults on a machine that target the leader's. The others target any machine. */
  readonly leaderShare?: number
  /** The machines whose disks may be corrupted. The default is those of all store members. */
  readonly corruptible?: readonly string[]
}

/** Replaces the options that the catalogue offers for some faults. */
export type OptionChoices = { readonly [Name in FaultName]?: readonly RandomOptions[] }

type Scope = NonNullable<FaultVariant['on']> | 'network' | 'nothing'

/** The scopes of a variant that has none. Any other type of target is a machine. */
const scopesByTargetType: Partial<Record<TargetType, readonly Scope[]>> = {
  component: ['actor'],
  server: ['actor'],
  link: ['machine', 'pair', 'network'],
  pod: ['pod'],
  'future pod': ['pod'],
  'part or nothing': ['nothing']
}
const oneWayShare = 0.25
const seedMax = 1_000

const scopesOf = (variant: FaultVariant): readonly Scope[] =>
  variant.on === undefined ? (scopesByTargetType[faultKindOf(variant).targetType] ?? ['machine']) : [variant.on]

/** Pods come and go, so the fault of such a variant has no target until the caller adds one. */
export const targetsPod = (variant: FaultVariant): boolean => scopesOf(variant).includes('pod')

/** Returns undefined if there is no target for the fault. */
export function chooseFault(
  { variant, durationMs, seed }: PlannedFault,
  candidates: FaultCandidates,
  optionChoices: OptionChoices = {}
): Fault | undefined {
  const { action } = variant
  const kind = faultKindOf(variant)
  const random = seededRandom(seed)
  const scope = pick(random, scopesOf(variant))
  const choices: readonly RandomOptions[] = optionChoices[action] ?? kind.random?.options ?? [{}]
  const { isBrief = false, ...options } = variant.options ?? pick(random, choices)
  const mayBeOneWay = kind.targetType === 'link' && variant.on === undefined && scope !== 'network'
  const isOneWay = mayBeOneWay && random() < oneWayShare
  const targets = chooseTargets(random, scope, variant, candidates)
  if (targets === undefined) return undefined
  return {
    action,
    targets: kind.extraArgument === undefined ? targets : [...targets, pick(random, kind.extraArgument.choices)],
    ...options,
    ...(isOneWay && { oneWay: true }),
    ...('seed' in kind.options && { seed: integerBelow(random, seedMax) }),
    ...(!isBrief && { forMs: durationMs })
  }
}

/**
 * Returns the machines that a variant may target. A node fault evicts pods and may block scheduling for minutes, so it
 * always targets the last node, and never a cluster's only node.
 */
export function machinesFor(variant: FaultVariant, candidates: FaultCandidates): readonly string[] {
  const { targetType, random } = faultKindOf(variant)
  const machinesWith = (role: string): string[] => actorsWith(role, candidates).map(({ address }) => machineOf(address))
  if (targetType === 'node') return machinesWith('kubelet').slice(1).slice(-1)
  if (random?.destroysData === true && candidates.corruptible !== undefined) return candidates.corruptible
  const role = variant.role ?? random?.role
  const machines = role === undefined ? [] : machinesWith(role)
  // Without a store, the disks belong to a user's actors.
  return variant.role === undefined && machines.length === 0 ? candidates.machines : machines
}

const actorsWith = (role: string, { actors, leader }: FaultCandidates): CandidateActor[] =>
  actors.filter(actor => (role === 'leader' ? actor.address === leader : actor.role === role))

function chooseTargets(
  random: Random,
  scope: Scope,
  variant: FaultVariant,
  candidates: FaultCandidates
): string[] | undefined {
  if (scope === 'pod' || scope === 'nothing') return []
  if (scope === 'network') return ['*', '*']
  if (scope === 'actor' || scope === 'thread') {
    const actor = chooseActor(random, variant, candidates)
    return actor && [scope === 'actor' ? actor.address : actor.thread]
  }
  const machine = chooseMachine(random, variant, candidates)
  if (machine === undefined) return undefined
  return faultKindOf(variant).targetType === 'link' ? chooseSides(random, scope, machine, candidates) : [machine]
}

/** Chooses a role first, so that a single API server is targeted as often as all the controllers together. */
function chooseActor(random: Random, variant: FaultVariant, candidates: FaultCandidates): CandidateActor | undefined {
  const allowedRoles = faultKindOf(variant).random?.roles
  const roles = candidates.actors.map(({ role }) => role).filter(role => allowedRoles?.includes(role) !== false)
  const role = variant.role ?? pickStable(random, roles)
  const actors = role === undefined ? [] : actorsWith(role, candidates)
  const addresses = actors.map(({ address }) => address)
  const chosen = pickStable(random, addresses)
  return actors.find(({ address }) => address === chosen)
}

function chooseMachine(random: Random, variant: FaultVariant, candidates: FaultCandidates): string | undefined {
  const { leader, leaderShare = 0 } = candidates
  const machines = machinesFor(variant, candidates)
  const prefersLeader = random() < leaderShare
  const anyMachine = pickStable(random, machines)
  return prefersLeader && leader !== undefined && machines.includes(machineOf(leader)) ? machineOf(leader) : anyMachine
}

/** Returns the two ends of a link fault. The first includes `machine`. */
function chooseSides(
  random: Random,
  scope: Scope,
  machine: string,
  { machines, hasBystanders = false }: FaultCandidates
): string[] | undefined {
  const others = machines.filter(name => name !== machine)
  const peer = pickStable(random, others)
  if (peer === undefined) return undefined
  if (scope === 'pair') return [machine, peer]
  const companions = scope === 'groups' ? others.filter(name => name !== peer && random() < 0.5) : []
  const firstSide = [machine, ...companions].join(',')
  return hasBystanders ? [firstSide, others.filter(name => !companions.includes(name)).join(',')] : [firstSide]
}

/**
 * Picks a random name by rendezvous hashing. Adding or removing a name changes the result only if that name has the
 * highest score.
 */
function pickStable(random: Random, names: readonly string[]): string | undefined {
  const salt = forkSeed(random)
  let best: string | undefined
  let bestScore = -1
  for (const name of names) {
    const score = scoreOf(salt, name)
    if (score <= bestScore) continue
    best = name
    bestScore = score
  }
  return best
}

/**
 * Computes FNV-1a followed by MurmurHash3's finalizer. Without the finalizer, names that differ only in their last
 * letter would get similar scores.
 */
function scoreOf(salt: number, name: string): number {
  let hash = salt ^ 0x811c9dc5
  for (let at = 0; at < name.length; at++) hash = Math.imul(hash ^ name.charCodeAt(at), 0x01000193)
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b)
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35)
  return (hash ^ (hash >>> 16)) >>> 0
}
