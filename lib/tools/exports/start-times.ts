// Makes a workload's new pods take as long to become Ready as its exported ones did. That time includes image pulls,
// init containers and the program's own start, which an export cannot tell apart.

import type { Container, Pod, PodSpec, Probe } from '../../kubernetes/kinds/index.js'
import { startDelayAnnotation } from '../../kubernetes/names/index.js'
import { findCondition, parseTime } from '../../kubernetes/object/index.js'
import type { ObjectSet } from './object-set.js'
import { annotate, podOwnersOf } from './pod-specs.js'

/** A pod that became Ready later than this after its containers had started was probably Ready before. */
const programStartMsMax = 900_000
/** A simulated container starts in this time, and its kubelet notices that within another second. */
const containerStartMs = 1_000

export function keepStartTimes(objects: ObjectSet): void {
  for (const [
    {
      spec: { template }
    },
    pods
  ] of podOwnersOf(objects)) {
    const samples = pods.flatMap(pod => timeToReadyMs(pod) ?? []).sort((a, b) => a - b)
    const medianMs = samples[(samples.length - 1) >> 1] ?? 0
    const delaySeconds = Math.round((medianMs - simulatedStartMs(template.spec)) / 1000)
    if (delaySeconds > 0) annotate(template, startDelayAnnotation, `${delaySeconds}s`)
  }
}

/** Returns undefined if the pod's status does not show its first start. */
export function timeToReadyMs({ status }: Pod): number | undefined {
  const { conditions, containerStatuses = [] } = status ?? {}
  const ready = findCondition(conditions, 'Ready')
  if (ready?.status !== 'True' || containerStatuses.some(({ restartCount }) => restartCount > 0)) return undefined
  const readyMs = parseTime(ready.lastTransitionTime ?? '')
  const scheduledMs = parseTime(
    findCondition(conditions, 'PodScheduled')?.lastTransitionTime ?? status?.startTime ?? ''
  )
  if (readyMs === undefined || scheduledMs === undefined) return undefined
  const startedMs = Math.max(
    scheduledMs,
    ...containerStatuses.map(({ state }) => parseTime(state?.running?.startedAt ?? '') ?? 0)
  )
  return readyMs - startedMs > programStartMsMax ? undefined : readyMs - scheduledMs
}

/** Estimates how long the pod takes without a delay. Init containers start one after another. */
function simulatedStartMs({ initContainers = [], containers }: PodSpec): number {
  const initMs = initContainers.reduce(
    (sum, { startupProbe }) => sum + containerStartMs + firstProbeMs(startupProbe),
    0
  )
  return initMs + containerStartMs + Math.max(...containers.map(probesMs))
}

const probesMs = ({ startupProbe, readinessProbe }: Container): number =>
  Math.max(firstProbeMs(startupProbe), readinessProbe?.initialDelaySeconds ? firstProbeMs(readinessProbe) : 0)

/** On average, a probe runs half a period after its delay. */
const firstProbeMs = (probe: Probe | undefined): number =>
  probe === undefined ? 0 : 1000 * ((probe.initialDelaySeconds ?? 0) + (probe.periodSeconds ?? 0) / 2)
