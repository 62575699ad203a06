// Selects the pods to preempt so that a pod with a higher priority fits (upstream's DefaultPreemption).
//
// The functions leave the cluster unchanged when they return. PodDisruptionBudgets are respected if possible, but are
// violated if the pod would not fit anywhere otherwise.

import { integerBelow, type Random } from '../../runtime/std/index.js'
import { findCondition, parseTime } from '../object/index.js'
import type { Cluster } from './cache/cluster.js'
import type { SchedulerProfile } from './config/profile.js'
import { checkNode } from './filter-and-score.js'
import { type Diagnosis, formatFitError } from './framework/diagnosis.js'
import type { NodeInfo } from './framework/node-info.js'
import { type Rejection, rejection } from './framework/plugin.js'
import type { PodInfo } from './framework/pod-info.js'

export type Preemption =
  | {
      readonly node: string
      readonly victims: readonly PodInfo[]
      readonly message: ''
      readonly clearNomination: false
    }
  | { readonly node?: undefined; readonly message: string; readonly clearNomination: boolean }

/** A node and the pods that would have to be preempted on it. */
export interface PreemptionCandidate {
  readonly node: NodeInfo
  readonly victims: readonly PodInfo[] // The most important victim comes first.
  readonly violations: number // The number of victims whose preemption violates a PodDisruptionBudget.
}

const notHelpful = rejection('Preemption is not helpful for scheduling', false)
const noVictims = rejection('No preemption victims found for incoming pod', false)

/** The candidates to choose from. `fallback` is the result if there are none. */
export interface PreemptionCandidates {
  readonly candidates: readonly PreemptionCandidate[]
  readonly fallback: Preemption
}

export function preempt({ candidates, fallback }: PreemptionCandidates): Preemption {
  const chosen = pickCandidate(candidates)
  if (chosen === undefined) return fallback
  return { node: chosen.node.name, victims: chosen.victims, message: '', clearNomination: false }
}

export function findVictims(
  pod: PodInfo,
  cluster: Cluster,
  diagnosis: Diagnosis,
  random: Random,
  profile: SchedulerProfile
): PreemptionCandidates {
  const { preemption: rules } = profile
  const none = (message: string, clearNomination = false): PreemptionCandidates => ({
    candidates: [],
    fallback: { message, clearNomination }
  })
  if (rules === undefined) return none('')
  const ineligible = checkEligibility(pod, cluster, diagnosis)
  if (ineligible !== undefined) return none(`preemption: ${ineligible}`)
  const potential =
    diagnosis.preFilterRejection === undefined
      ? cluster.nodes.filter(({ name }) => diagnosis.rejections.get(name)?.resolvable === true)
      : []
  const share = Math.floor((potential.length * rules.candidatesPercentage) / 100)
  const candidatesNeeded = Math.min(potential.length, Math.max(rules.candidatesMin, share))
  const offset = potential.length === 0 ? 0 : integerBelow(random, potential.length)
  const candidates: PreemptionCandidate[] = []
  const rejections = new Map<string, Rejection>()
  // The search continues until it has found at least one node where no budget is violated.
  for (
    let i = 0, nonViolating = 0;
    i < potential.length && (candidates.length < candidatesNeeded || nonViolating === 0);
    i++
  ) {
    const node = potential[(offset + i) % potential.length] as NodeInfo
    const found = selectVictims(pod, node, cluster, profile)
    if ('reasons' in found) rejections.set(node.name, found)
    else {
      candidates.push(found)
      if (found.violations === 0) nonViolating++
    }
  }
  const text = formatFitError(
    { nodesTotal: diagnosis.nodesTotal, rejections, unexaminedRejection: notHelpful, plugins: new Set() },
    ''
  )
  return { ...none(`preemption: ${text}`, true), candidates }
}

function checkEligibility(pod: PodInfo, cluster: Cluster, diagnosis: Diagnosis): string | undefined {
  if (pod.pod.spec.preemptionPolicy === 'Never') return 'not eligible due to preemptionPolicy=Never.'
  const nominatedNode = cluster.node(cluster.nominationOf(pod.uid) ?? '')
  if (nominatedNode === undefined || diagnosis.rejections.get(nominatedNode.name)?.resolvable === false)
    return undefined
  for (const other of nominatedNode.pods.values()) {
    if (other.priority < pod.priority && (cluster.condemned.has(other.uid) || isBeingPreempted(other)))
      return 'not eligible due to a terminating pod on the nominated node.'
  }
  return undefined
}

function isBeingPreempted({ terminating, pod }: PodInfo): boolean {
  const condition = findCondition(pod.status?.conditions, 'DisruptionTarget')
  return terminating && condition?.status === 'True' && condition.reason === 'PreemptionByScheduler'
}

/**
 * Removes all pods with a lower priority, and then adds back as many as still fit. Pods that a budget protects are
 * added back first, and each group is tried in order of importance.
 */
function selectVictims(
  pod: PodInfo,
  node: NodeInfo,
  cluster: Cluster,
  { plugins }: SchedulerProfile
): PreemptionCandidate | Rejection {
  const lower = [...node.pods.values()].filter(({ priority }) => priority < pod.priority).sort(byImportance)
  if (lower.length === 0) return noVictims
  for (const other of lower) cluster.removeFrom(node, other)
  const rejected = checkNode(pod, node, cluster, plugins)
  if (rejected !== undefined) {
    for (const other of lower) cluster.addTo(node, other)
    return rejected
  }
  const violating = cluster.budgets.unspared(lower)
  const order = violating.size === 0 ? lower : [...violating, ...lower.filter(other => !violating.has(other))]
  const victims: PodInfo[] = []
  for (const other of order) {
    cluster.addTo(node, other)
    if (checkNode(pod, node, cluster, plugins) === undefined) continue
    cluster.removeFrom(node, other)
    victims.push(other)
  }
  for (const other of victims) cluster.addTo(node, other)
  return { node, victims: victims.sort(byImportance), violations: victims.filter(other => violating.has(other)).length }
}

/** Sorts pods with a higher priority first, and then those that have run longer. */
const byImportance = (a: PodInfo, b: PodInfo): number => b.priority - a.priority || startMs(a) - startMs(b)

function startMs({ pod }: PodInfo): number {
  const startTime = pod.status?.startTime
  return (startTime === undefined ? undefined : parseTime(startTime)) ?? Number.POSITIVE_INFINITY
}

/**
 * Implements upstream's pickOneNodeForPreemption. It prefers, in order: the fewest budget violations, the lowest
 * priority of the most important victim, the smallest sum of priorities, the fewest victims, and the most recently
 * started victims.
 */
function pickCandidate(candidates: readonly PreemptionCandidate[]): PreemptionCandidate | undefined {
  const priorityShift = 2 ** 31 // This makes all priorities positive, so that fewer victims also give a smaller sum.
  const costs: ((candidate: PreemptionCandidate) => number)[] = [
    ({ violations }) => violations,
    ({ victims }) => victims[0]?.priority ?? Number.NEGATIVE_INFINITY,
    ({ victims }) => victims.reduce((sum, { priority }) => sum + priority + priorityShift, 0),
    ({ victims }) => victims.length,
    ({ victims }) => -Math.min(...victims.filter(({ priority }) => priority === victims[0]?.priority).map(startMs))
  ]
  let remaining = candidates
  for (const cost of costs) {
    if (remaining.length <= 1) break
    const least = Math.min(...remaining.map(cost))
    remaining = remaining.filter(candidate => cost(candidate) === least)
  }
  return remaining[0]
}
