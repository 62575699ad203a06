// Pure functions that calculate the replica count that a metric calls for, following upstream's replica_calculator.go.
// Amounts are in thousandths of a unit.
//
// Pods that have no metrics or are not ready never cause scaling. They are given values that pull the result towards
// the current replica count.

import { getOwn } from '../../../runtime/std/index.js'
import type { Gates } from '../../gates/index.js'
import type { Pod } from '../../kinds/index.js'
import { findCondition, isBeingDeleted, milliValue, parseTime, quantity } from '../../object/index.js'
import { isPodReady } from '../pods/pod-state.js'

export interface Sample {
  readonly milli: number
  readonly atMs: number
  readonly windowMs: number // The sample is an average over a window of this length.
}

export type Samples = ReadonlyMap<string, Sample> // Keyed by pod name.

/** The fraction by which a metric may deviate from its target without causing scaling. For example, 0.1 means 10%. */
export interface Tolerance {
  readonly up: number
  readonly down: number
}

export interface Proposal {
  readonly replicas: number
  readonly milli: number // The measured value, which is either a per-pod average or a total.
  readonly percent?: number // Percentage of the pods' requests.
}

/** Thrown when no replica count can be calculated from a metric. */
export class Fault extends Error {}

const initialMs = 300_000 // Upstream's default for `--horizontal-pod-autoscaler-cpu-initialization-period`.
const readinessDelayMs = 30_000 // Upstream's default for `--horizontal-pod-autoscaler-initial-readiness-delay`.

export interface Question {
  readonly pods: readonly Pod[]
  readonly current: number // The current replica count.
  readonly samples: Samples
  readonly tolerance: Tolerance
  readonly nowMs: number
  readonly isCpu?: boolean // CPU samples of starting pods are not representative.
}

const isWithin = (ratio: number, { up, down }: Tolerance): boolean => ratio >= 1 - down && ratio <= 1 + up

/** Calculates the replica count from the average value per pod. */
export function replicasByAmount(question: Question, targetMilli: number): Proposal {
  return propose(question, samples => {
    const milli = Math.trunc(sum(samples.values()) / samples.size)
    return { ratio: milli / targetMilli, milli, missing: () => targetMilli }
  })
}

/**
 * Calculates the replica count from the pods' usage as a percentage of their requests. `requested` is called only if
 * there are usable samples.
 */
export function replicasByShare(question: Question, targetPercent: number, requested: () => ReadonlyMap<string, number>): Proposal {
  return propose(question, samples => {
    const requests = requested()
    const known = [...samples].filter(([name]) => requests.has(name))
    const total = sum(known.map(([name]) => requests.get(name) ?? 0))
    if (total === 0) throw new Fault('no metrics returned matched known pods')
    const used = sum(known.map(([, milli]) => milli))
    const percent = Math.trunc((used * 100) / total)
    const missing = (name: string): number => Math.trunc(((requests.get(name) ?? 0) * Math.max(100, targetPercent)) / 100)
    return { ratio: percent / targetPercent, milli: Math.trunc(used / known.length), percent, missing }
  })
}

interface Measured {
  readonly ratio: number // The measured value divided by the target.
  readonly milli: number
  readonly percent?: number
  readonly missing: (pod: string) => number // Returns the value that is assumed for a pod without a sample when scaling down.
}

function propose(question: Question, measure: (samples: ReadonlyMap<string, number>) => Measured): Proposal {
  const { pods, current, tolerance } = question
  if (pods.length === 0) throw new Fault('no pods returned by selector while calculating replica count')
  const { ready, unready, missing, used } = groupsOf(question)
  if (used.size === 0) throw new Fault('did not receive metrics for targeted pods (pods might be unready)')
  const first = measure(used)
  const { milli, percent } = first
  const said = (replicas: number): Proposal => ({ replicas, milli, ...(percent === undefined ? {} : { percent }) })
  const grows = first.ratio > 1
  if ((unready.length === 0 || !grows) && missing.length === 0) {
    return said(isWithin(first.ratio, tolerance) ? current : Math.ceil(first.ratio * ready))
  }
  const whole = new Map(used)
  if (first.ratio !== 1) for (const name of missing) whole.set(name, grows ? 0 : first.missing(name))
  if (grows) for (const name of unready) whole.set(name, 0)
  const { ratio } = measure(whole)
  const turns = (first.ratio < 1 && ratio > 1) || (grows && ratio < 1)
  if (turns || isWithin(ratio, tolerance)) return said(current)
  const replicas = Math.ceil(ratio * whole.size)
  return said((ratio < 1 && replicas > current) || (ratio > 1 && replicas < current) ? current : replicas)
}

function groupsOf(question: Question) {
  const unready: string[] = []
  const missing: string[] = []
  const used = new Map([...question.samples].map(([name, { milli }]) => [name, milli]))
  let ready = 0
  for (const pod of question.pods) {
    const { name = '' } = pod.metadata
    const sample = question.samples.get(name)
    if (isBeingDeleted(pod) || pod.status?.phase === 'Failed') used.delete(name)
    else if (
      pod.status?.phase === 'Pending' ||
      (sample !== undefined && question.isCpu === true && isStarting(pod, sample, question.nowMs))
    ) {
      used.delete(name)
      unready.push(name)
    } else if (sample === undefined) missing.push(name)
    else ready++
  }
  return { ready, unready, missing, used }
}

function isStarting({ status }: Pod, sample: Sample, nowMs: number): boolean {
  const condition = findCondition(status?.conditions, 'Ready')
  const startMs = parseTime(status?.startTime ?? '')
  if (condition === undefined || startMs === undefined) return true
  const changedMs = parseTime(condition.lastTransitionTime ?? '') ?? 0
  const isUnready = condition.status === 'False'
  if (startMs + initialMs > nowMs) return isUnready || sample.atMs < changedMs + sample.windowMs
  return isUnready && startMs + readinessDelayMs > changedMs // The pod has never been ready.
}

/** Calculates the replica count from a single value that covers all pods. */
export function replicasByTotal({ pods, current, tolerance }: Omit<Question, 'samples'>, milli: number, targetMilli: number): Proposal {
  const ratio = milli / targetMilli
  if (current === 0) return { replicas: Math.ceil(ratio), milli }
  if (isWithin(ratio, tolerance)) return { replicas: current, milli }
  if (pods.length === 0) throw new Fault('unable to calculate ready pods: no pods returned by selector while calculating replica count')
  return { replicas: Math.ceil(ratio * pods.filter(pod => pod.status?.phase === 'Running' && isPodReady(pod)).length), milli }
}

/** Calculates the replica count from a single value that is divided among the pods and compared with a per-pod target. */
export function replicasByPart(current: number, tolerance: Tolerance, milli: number, targetMilli: number): Proposal {
  const isNear = isWithin(milli / (targetMilli * current), tolerance)
  return { replicas: isNear ? current : Math.ceil(milli / targetMilli), milli: current === 0 ? milli : Math.ceil(milli / current) }
}

/**
 * Returns each pod's request for a resource. If `container` is set, only that container counts. Otherwise the pod-level
 * request is used, or the sum over all containers if there is none.
 */
export function requestsOf(
  pods: readonly Pod[],
  resource: string,
  container: string | undefined,
  gates?: Gates
): ReadonlyMap<string, number> {
  const requests = new Map<string, number>()
  for (const { metadata, spec } of pods) {
    const { name = '' } = metadata
    const whole = container === undefined ? spec.resources?.requests : undefined
    const sidecars = (spec.initContainers ?? []).filter(({ restartPolicy }) => restartPolicy === 'Always')
    const counted = [...spec.containers, ...sidecars].filter(one => container === undefined || one.name === container)
    if (counted.length === 0 && gates?.has('AutoscalerNamesMissingContainer'))
      throw new Fault(`container ${container} not found in Pod ${name}`)
    const amounts =
      getOwn(whole, resource) === undefined ? counted.map(one => getOwn(one.resources?.requests, resource)) : [getOwn(whole, resource)]
    if (whole === undefined && amounts.includes(undefined)) {
      throw new Fault(`missing request for ${resource} in container ${counted[amounts.indexOf(undefined)]?.name} of Pod ${name}`)
    }
    const known = amounts.filter(amount => amount !== undefined)
    if (whole !== undefined && known.length === 0) throw new Fault(`missing pod-level request for ${resource} in Pod ${name}`)
    requests.set(name, sum(known.map(amount => milliValue(quantity(amount)))))
  }
  return requests
}

function sum(values: Iterable<number>): number {
  let total = 0
  for (const value of values) total += value
  return total
}
