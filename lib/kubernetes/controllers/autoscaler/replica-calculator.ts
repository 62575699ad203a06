// Pure functions that calculate the replica count that a metric calls for, following upstream's replica_calculator.go.
// Amounts are in thousandths of a unit.
//
// Pods that have no metrics or are not ready never cause scaling. They are given values that pull the result towards
// the current replica count.

import type { Cause } from '../../../runtime/actor/index.js'
import { getOwn } from '../../../runtime/std/index.js'
import type { Gates } from '../../feature-gates/index.js'
import type { Pod } from '../../kinds/index.js'
import { findCondition, isBeingDeleted, milliValue, parseTime, quantity } from '../../object/index.js'
import { isPodReady } from '../pods/pod-status-predicates.js'

export interface MetricSample {
  readonly milli: number
  readonly atMs: number
  readonly windowMs: number // The sample is an average over a window of this length.
}

export type SamplesByPod = ReadonlyMap<string, MetricSample> // Keyed by pod name.

/** The fraction by which a metric may deviate from its target without causing scaling. For example, 0.1 means 10%. */
export interface Tolerance {
  readonly up: number
  readonly down: number
}

export interface ReplicaProposal {
  readonly replicas: number
  readonly milli: number // The measured value, which is either a per-pod average or a total.
  readonly percent?: number // Percentage of the pods' requests.
  /** The number of pods on which the result rests, if it depends on that. */
  readonly podCount?: number
}

/** Thrown when no replica count can be calculated from a metric. */
export class MetricError extends Error {
  /** The causes of the request that failed, if one did. */
  readonly causes: readonly Cause[]

  constructor(message: string, causes: readonly Cause[] = []) {
    super(message)
    this.causes = causes
  }
}

// Upstream's default for `--horizontal-pod-autoscaler-cpu-initialization-period`.
const cpuInitializationPeriodMs = 300_000
const readinessDelayMs = 30_000 // Upstream's default for `--horizontal-pod-autoscaler-initial-readiness-delay`.

export interface ReplicaCalculatorInput {
  readonly pods: readonly Pod[]
  readonly current: number // The current replica count.
  readonly samples: SamplesByPod
  readonly tolerance: Tolerance
  readonly nowMs: number
  readonly isCpu?: boolean // CPU samples of starting pods are not representative.
}

const isWithinTolerance = (ratio: number, { up, down }: Tolerance): boolean => ratio >= 1 - down && ratio <= 1 + up

/** Calculates the replica count from the average value per pod. */
export function replicasForAverageValue(input: ReplicaCalculatorInput, targetMilli: number): ReplicaProposal {
  return proposeReplicas(input, samples => {
    const milli = Math.trunc(sum(samples.values()) / samples.size)
    return { ratio: milli / targetMilli, milli, fallbackValue: () => targetMilli }
  })
}

/**
 * Calculates the replica count from the pods' usage as a percentage of their requests. `getRequests` is called only if
 * there are usable samples.
 */
export function replicasForUtilization(
  input: ReplicaCalculatorInput,
  targetPercent: number,
  getRequests: () => ReadonlyMap<string, number>
): ReplicaProposal {
  return proposeReplicas(input, samples => {
    const requests = getRequests()
    const matchedSamples = [...samples].filter(([name]) => requests.has(name))
    const total = sum(matchedSamples.map(([name]) => requests.get(name) ?? 0))
    if (total === 0) throw new MetricError('no metrics returned matched known pods')
    const used = sum(matchedSamples.map(([, milli]) => milli))
    const percent = Math.trunc((used * 100) / total)
    const fallbackValue = (name: string): number =>
      Math.trunc(((requests.get(name) ?? 0) * Math.max(100, targetPercent)) / 100)
    return { ratio: percent / targetPercent, milli: Math.trunc(used / matchedSamples.length), percent, fallbackValue }
  })
}

interface Measurement {
  readonly ratio: number // The measured value divided by the target.
  readonly milli: number
  readonly percent?: number
  /** Returns the value that is assumed for a pod without a sample when scaling down. */
  readonly fallbackValue: (pod: string) => number
}

function proposeReplicas(
  input: ReplicaCalculatorInput,
  measure: (samples: ReadonlyMap<string, number>) => Measurement
): ReplicaProposal {
  const { pods, current, tolerance } = input
  if (pods.length === 0) throw new MetricError('no pods returned by selector while calculating replica count')
  const { ready, unready, missing, used } = groupPods(input)
  if (used.size === 0) throw new MetricError('did not receive metrics for targeted pods (pods might be unready)')
  const initial = measure(used)
  const { milli, percent } = initial
  const toProposal = (replicas: number): ReplicaProposal => ({
    replicas,
    milli,
    podCount: ready,
    ...(percent === undefined ? {} : { percent })
  })
  const isScaleUp = initial.ratio > 1
  if ((unready.length === 0 || !isScaleUp) && missing.length === 0) {
    return toProposal(isWithinTolerance(initial.ratio, tolerance) ? current : Math.ceil(initial.ratio * ready))
  }
  const adjustedSamples = new Map(used)
  if (initial.ratio !== 1)
    for (const name of missing) adjustedSamples.set(name, isScaleUp ? 0 : initial.fallbackValue(name))
  if (isScaleUp) for (const name of unready) adjustedSamples.set(name, 0)
  const { ratio } = measure(adjustedSamples)
  const changesDirection = (initial.ratio < 1 && ratio > 1) || (isScaleUp && ratio < 1)
  if (changesDirection || isWithinTolerance(ratio, tolerance)) return toProposal(current)
  const replicas = Math.ceil(ratio * adjustedSamples.size)
  return toProposal((ratio < 1 && replicas > current) || (ratio > 1 && replicas < current) ? current : replicas)
}

function groupPods(input: ReplicaCalculatorInput) {
  const unready: string[] = []
  const missing: string[] = []
  const used = new Map([...input.samples].map(([name, { milli }]) => [name, milli]))
  let ready = 0
  for (const pod of input.pods) {
    const { name = '' } = pod.metadata
    const sample = input.samples.get(name)
    if (isBeingDeleted(pod) || pod.status?.phase === 'Failed') used.delete(name)
    else if (
      pod.status?.phase === 'Pending' ||
      (sample !== undefined && input.isCpu === true && isStarting(pod, sample, input.nowMs))
    ) {
      used.delete(name)
      unready.push(name)
    } else if (sample === undefined) missing.push(name)
    else ready++
  }
  return { ready, unready, missing, used }
}

function isStarting({ status }: Pod, sample: MetricSample, nowMs: number): boolean {
  const condition = findCondition(status?.conditions, 'Ready')
  const startMs = parseTime(status?.startTime ?? '')
  if (condition === undefined || startMs === undefined) return true
  const changedMs = parseTime(condition.lastTransitionTime ?? '') ?? 0
  const isUnready = condition.status === 'False'
  if (startMs + cpuInitializationPeriodMs > nowMs) return isUnready || sample.atMs < changedMs + sample.windowMs
  return isUnready && startMs + readinessDelayMs > changedMs // The pod has never been ready.
}

/** Calculates the replica count from a single value that covers all pods. */
export function replicasForTotalValue(
  { pods, current, tolerance }: Omit<ReplicaCalculatorInput, 'samples'>,
  milli: number,
  targetMilli: number
): ReplicaProposal {
  const ratio = milli / targetMilli
  if (current === 0) return { replicas: Math.ceil(ratio), milli }
  if (isWithinTolerance(ratio, tolerance)) return { replicas: current, milli }
  if (pods.length === 0)
    throw new MetricError(
      'unable to calculate ready pods: no pods returned by selector while calculating replica count'
    )
  const podCount = pods.filter(pod => pod.status?.phase === 'Running' && isPodReady(pod)).length
  return { replicas: Math.ceil(ratio * podCount), milli, podCount }
}

/**
 * Calculates the replica count from a single value that is divided among the pods and compared with a per-pod target.
 */
export function replicasForPerPodTarget(
  current: number,
  tolerance: Tolerance,
  milli: number,
  targetMilli: number
): ReplicaProposal {
  const isTolerated = isWithinTolerance(milli / (targetMilli * current), tolerance)
  return {
    replicas: isTolerated ? current : Math.ceil(milli / targetMilli),
    milli: current === 0 ? milli : Math.ceil(milli / current),
    podCount: current
  }
}

/**
 * Returns each pod's request for a resource. If `container` is set, only that container counts. Otherwise the pod-level
 * request is used, or the sum over all containers if there is none.
 */
export function calculatePodRequests(
  pods: readonly Pod[],
  resource: string,
  container: string | undefined,
  gates?: Gates
): ReadonlyMap<string, number> {
  const requests = new Map<string, number>()
  for (const { metadata, spec } of pods) {
    const { name = '' } = metadata
    const podLevelRequests = container === undefined ? spec.resources?.requests : undefined
    const sidecars = (spec.initContainers ?? []).filter(({ restartPolicy }) => restartPolicy === 'Always')
    const containers = [...spec.containers, ...sidecars].filter(
      candidate => container === undefined || candidate.name === container
    )
    if (containers.length === 0 && gates?.has('AutoscalerNamesMissingContainer'))
      throw new MetricError(`container ${container} not found in Pod ${name}`)
    const amounts =
      getOwn(podLevelRequests, resource) === undefined
        ? containers.map(candidate => getOwn(candidate.resources?.requests, resource))
        : [getOwn(podLevelRequests, resource)]
    if (podLevelRequests === undefined && amounts.includes(undefined)) {
      throw new MetricError(
        `missing request for ${resource} in container ${containers[amounts.indexOf(undefined)]?.name} of Pod ${name}`
      )
    }
    const specifiedAmounts = amounts.filter(amount => amount !== undefined)
    if (podLevelRequests !== undefined && specifiedAmounts.length === 0)
      throw new MetricError(`missing pod-level request for ${resource} in Pod ${name}`)
    requests.set(name, sum(specifiedAmounts.map(amount => milliValue(quantity(amount)))))
  }
  return requests
}

function sum(values: Iterable<number>): number {
  let total = 0
  for (const value of values) total += value
  return total
}
