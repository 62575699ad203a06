// Waits for an application to start, and explains each workload that does not.

import type { Event, Pod } from '../../../kubernetes/kinds/index.js'
import { markPrivate, type TracedObject } from '../../../runtime/trace/index.js'
import type { ManifestObject } from '../../manifests/index.js'
import { findBlockage, findProbeRestarts, objectName, workloadName } from '../diagnosis/index.js'
import {
  awaitResult,
  type ExperimentApiClient,
  type ExperimentHost,
  isHealthy,
  longestStartMs,
  sleep,
  type Task
} from '../experiment/index.js'
import { objectsOf, readyWithinMs, workloadsOf } from './application.js'
import { fitsNoNode } from './setup/node-labels.js'
import { inputsOf } from './setup/placeholders.js'
import type { Setup } from './setup/setup.js'
import { type Blame, blameFor, failingContainers, type StartCircumstances } from './start-failure.js'

/** A workload or Job whose pod does not start. */
export interface StartFailure {
  readonly object: string
  readonly blame: Blame
  /** What Kubernetes said, and the last line that the program logged. */
  readonly reason: string
  /** The images of the containers that ran, but did not become ready. */
  readonly images: readonly string[]
  /** The placeholders that the pod reads. */
  readonly placeholders: readonly string[]
}

export interface StartContext {
  readonly host: ExperimentHost
  readonly client: ExperimentApiClient
  readonly setup: Setup
}

const pollMs = 500
/** A pod that its probe has restarted this often is not going to start. */
const probeRestartsMax = 2
/** Waiting does not help with these. Only a real program of the application could still create what is missing. */
const lastingPattern =
  /nodes are available|forbidden|not found|find key|MountVolume|Error: |probe errored|statuscode: 404|[iI]nvalid/
const lastingMs = { 'stand-in': 8_000, runc: 60_000 }
const logLinesMax = 20
const logTimeoutMs = 3_000
const quotedLengthMax = 200

/** Returns the workloads that do not start. It does not wait for the limit once every workload is ready or stuck. */
export function* awaitStartup(context: StartContext): Task<StartFailure[]> {
  const { host, client } = context
  const { manifests, settings, plan } = context.setup
  const workloads = workloadsOf(manifests)
  const names = new Set(workloads.map(objectName))
  const listenAfterMs = host.name === 'simulator' ? longestStartMs(manifests, plan.listenAfterMs) : 0
  const deadlineMs = host.nowMs() + readyWithinMs(workloads, settings, listenAfterMs)
  for (let progressMs = host.nowMs(); ; yield* sleep(host, pollMs)) {
    const waiting: TracedObject[] = []
    for (const kind of new Set(workloads.map(workload => workload.kind.toLowerCase())))
      waiting.push(
        ...(yield* client.listAll<TracedObject>(kind)).filter(
          object => names.has(objectName(object)) && !isHealthy(object)
        )
      )
    if (waiting.length === 0) {
      // A pod without a readiness probe is ready before it listens.
      yield* sleep(host, listenAfterMs)
      return []
    }
    const isLate = host.nowMs() >= deadlineMs
    if (host.name === 'simulator' && !isLate) continue
    const pods = yield* client.listAll<Pod>('pods')
    const events = yield* client.listAll<Event>('events.')
    const details = new Map(
      waiting.map(object => [objectName(object), findBlockage(object, pods, events)?.detail ?? 'it is not ready'])
    )
    if (!details.values().every(isLasting)) progressMs = host.nowMs()
    const restarted = pods.filter(({ status }) =>
      status?.containerStatuses?.some(({ ready, restartCount }) => !ready && restartCount >= probeRestartsMax)
    )
    const isStuck =
      host.nowMs() >= progressMs + lastingMs[settings.runtime] || findProbeRestarts(restarted, events).length > 0
    if (!isLate && !isStuck) continue
    const failures: StartFailure[] = []
    for (const [object, detail] of details) {
      const pod = pods.find(each => workloadName(each) === object && !isHealthy(each as unknown as TracedObject))
      failures.push(yield* explainStartFailure(context, { object, detail, pod }))
    }
    return failures
  }
}

export function withoutWorkloads(setup: Setup, failures: readonly StartFailure[]): Setup {
  const names = failures.map(({ object }) => object)
  return { ...setup, manifests: setup.manifests.filter(({ object }) => !names.includes(objectName(object))) }
}

export const isLasting = (detail: string): boolean => lastingPattern.test(detail) && !/Pull|pull/.test(detail)

export function* explainStartFailure(
  { host, setup }: StartContext,
  { object, detail, pod }: { readonly object: string; readonly detail: string; readonly pod: Pod | undefined }
): Task<StartFailure> {
  const manifest = objectsOf(setup.manifests).find(each => objectName(each) === object) as ManifestObject
  const placeholders = inputsOf(manifest).filter(
    name => /^(secret|configmap)\//.test(name) && setup.placeholders.includes(name)
  )
  const log = pod === undefined || host.name === 'simulator' ? '' : yield* readLogs(host, pod)
  const blame = blameFor(
    { detail, pod, log },
    { ...circumstancesOf(setup, manifest), readsPlaceholder: placeholders.length > 0 }
  )
  const lastLine = log.trim().split('\n').at(-1)?.slice(0, quotedLengthMax)
  const images = pod === undefined ? [] : failingContainers(pod).flatMap(({ container }) => container.image ?? [])
  return {
    object,
    blame,
    reason: lastLine ? `${detail}; it logged: ${markPrivate(lastLine)}` : detail,
    images,
    placeholders
  }
}

function circumstancesOf({ settings }: Setup, manifest: ManifestObject): Omit<StartCircumstances, 'readsPlaceholder'> {
  const hasChosenNodes =
    (settings.nodes ?? settings.zones ?? settings.nodeCapacity) !== undefined || !settings.hasPlaceholders
  return {
    programs: settings.host === 'simulator' ? 'none' : settings.runtime,
    areInputsComplete: settings.runtime !== 'runc' || !settings.hasPlaceholders,
    areNodesCertain: hasChosenNodes || fitsNoNode(manifest)
  }
}

function* readLogs(host: ExperimentHost, pod: Pod): Task<string> {
  const logs: string[] = []
  for (const { container } of failingContainers(pod)) {
    const path = `/api/v1/namespaces/${pod.metadata.namespace}/pods/${pod.metadata.name}/log?container=${container.name}&tailLines=${logLinesMax}`
    const response = yield* awaitResult(host.request({ method: 'GET', path }, logTimeoutMs))
    if (response.ok && typeof response.value === 'string') logs.push(response.value)
  }
  return logs.join('\n')
}
