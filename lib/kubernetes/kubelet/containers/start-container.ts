// The flows that start a container: they pull the image, prepare volumes and environment, and call the runtime. A step
// that fails returns upstream's reason and message, and the time at which to retry.

import type { Flow } from '../../../runtime/actor/index.js'
import { findCallCpuMistake } from '../../container-environment/index.js'
import type { Pod } from '../../kinds/index.js'
import type { PulledImage } from '../container-runtime-interface.js'
import type { ContainerRun } from '../container-state-snapshot.js'
import { formatGoDuration } from '../crash-back-off.js'
import { fetchEnvironment } from '../inputs/fetch-volume-and-env-sources.js'
import { withMissingInputHint } from '../inputs/missing-input-hint.js'
import { eventReferenceOf, formatPod, type PodHost } from '../pod-worker-dependencies.js'
import { describeRuntimeError } from '../recorded-errors.js'
import { syncRetryMs } from '../sync-retries.js'
import { hasPath, imageFiles } from '../volumes/image-volume.js'
import {
  bareConfig,
  type ContainerConfigRequest,
  containerConfig,
  validateFqdn,
  validateSubPathExprs,
  verifyRunAsNonRoot
} from './config.js'
import { type PullBackOff, type PullFailure, pullCancelled, pullImage } from './image-pull.js'
import { runsMock, withOptionalReferences } from './mocked-pod.js'
import { runOf } from './pod-state-recovery.js'
import { annotateHostPorts } from './remapped-port-annotations.js'
import { scriptedWait } from './scripted-start.js'

export interface ContainerStartRequest extends ContainerConfigRequest {
  readonly pullBackOff: PullBackOff | undefined
  /** Returns false once the pod terminates or specifies another image. */
  isWanted(): boolean
  /** Returns the current pod, container and volumes, which may have changed since the request was made. */
  latest(): Pick<ContainerConfigRequest, 'pod' | 'container' | 'volumes'>
}

export type ContainerStartResult = { readonly ok: true; readonly run: ContainerRun } | PullFailure

export function* startContainer(host: PodHost, initialRequest: ContainerStartRequest): Flow<ContainerStartResult> {
  const images = yield* pullImages(host, initialRequest)
  if (!images.ok) return images
  const { pulled, volumeImageIds } = images
  const wait = pulled.simulated && scriptedWait(initialRequest.pod, initialRequest.container, host.ctx.clusterMs)
  if (wait) return wait
  const { programs } = host.runtime.capabilities
  // A pull may take minutes, in which the pod's resources and the files of its volumes can change.
  if (!initialRequest.isWanted()) return pullCancelled
  const request = programs ? { ...initialRequest, ...initialRequest.latest() } : initialRequest
  const { pod, container, init, podIp } = request
  const cpuMistake = host.runtime.cpu && findCallCpuMistake(pod)
  if (cpuMistake !== undefined) return reportFailure(host, request, 'CreateContainerConfigError', cpuMistake)
  const volumes = request.volumes.map(volume => {
    const imageId = volumeImageIds.get(volume.of ?? '')
    return imageId === undefined ? volume : { ...volume, imageId }
  })
  const role = host.runtime.runsMocks ? (runsMock(host.runtime, pod, container) ? 'mock' : 'idle') : undefined
  const hasEnvironment = (programs && role !== 'idle') || host.runtime.model !== undefined
  const environment = hasEnvironment
    ? yield* fetchEnvironment(
        host,
        pod,
        role ? withOptionalReferences(container) : container,
        podIp,
        pulled.simulated || role === 'mock'
      )
    : ({ ok: true, env: {} } as const)
  const configError = environment.ok
    ? (verifyRunAsNonRoot(pod, container, pulled.user) ??
      (hasEnvironment ? validateFqdn(pod, host.facts.name) : undefined))
    : environment.message
  if (!environment.ok || configError !== undefined)
    return reportFailure(
      host,
      request,
      'CreateContainerConfigError',
      withMissingInputHint(host.runtime, pod.metadata.namespace ?? '', configError ?? '')
    )
  const subPathError = hasEnvironment ? validateSubPathExprs(container, environment.env) : undefined
  if (subPathError !== undefined) {
    const failure = reportFailure(host, request, 'CreateContainerConfigError', subPathError)
    return { ...failure, recordedMessage: validateSubPathExprs(container, environment.env, 'expression') ?? '' }
  }
  const started = yield* host.runtime.startBare?.(bareConfig(host, request, pulled), pod) ??
    host.runtime.start({
      ...containerConfig(host, { ...request, volumes: role === 'idle' ? [] : volumes }, pulled, environment.env),
      ...(role && { role })
    })
  if (!started.ok) {
    const { code, detail } = started.error
    const failure = reportFailure(
      host,
      request,
      code === 'unfit' ? 'CreateContainerConfigError' : 'RunContainerError',
      detail
    )
    return { ...failure, recordedMessage: describeRuntimeError(container, detail) }
  }
  const subject = eventReferenceOf({ pod, container, init })
  const includesName = !host.gates.has('ContainerEventsWithoutName')
  // With thousands of pods, events make up most of the writes. A runtime that runs no programs therefore gets no
  // Created event.
  if (programs)
    host.recorder.event(
      subject,
      'Normal',
      'Created',
      includesName ? `Created container: ${container.name}` : 'Container created'
    )
  const { exit, notes, events = [] } = started.value
  if (exit?.reason === 'StartError') host.recorder.event(subject, 'Warning', 'Failed', `Error: ${exit.message}`)
  else
    host.recorder.event(
      subject,
      'Normal',
      'Started',
      includesName ? `Started container ${container.name}` : 'Container started'
    )
  for (const note of notes) host.recorder.event(subject, 'Normal', 'StandIn', note)
  for (const { type, reason, message } of events) host.recorder.event(subject, type, reason, message)
  if (started.value.moved !== undefined) host.ctx.run(annotateHostPorts(host, pod, started.value))
  return { ok: true, run: runOf(started.value) }
}

function reportFailure(host: PodHost, request: ContainerStartRequest, reason: string, message: string): PullFailure {
  host.recorder.event(eventReferenceOf(request), 'Warning', 'Failed', `Error: ${message}`)
  return { ok: false, waiting: { reason, message }, retryAtMs: host.ctx.clusterMs + syncRetryMs(host) }
}

interface Images {
  readonly ok: true
  readonly pulled: PulledImage
  /** The IDs of the real images behind image volumes, keyed by volume name. */
  readonly volumeImageIds: ReadonlyMap<string, string>
}

/**
 * Pulls the images of the volumes that a container mounts, and then its own image. A missing volume image blocks only
 * the containers that mount it.
 */
function* pullImages(host: PodHost, request: ContainerStartRequest): Flow<Images | PullFailure> {
  const { pod, container, init, pullBackOff: backOff, isWanted } = request
  const subject = { pod, container, init }
  const volumeImageIds = new Map<string, string>()
  for (const { name, subPath = '' } of container.volumeMounts ?? []) {
    const volume = pod.spec.volumes?.find(candidate => candidate.name === name)?.image
    if (volume === undefined) continue
    const image = volume.reference ?? ''
    const pulled = yield* pullImage(host, { subject: { pod }, image, policy: volume.pullPolicy, backOff, isWanted })
    if (!pulled.ok) {
      if (pulled.waiting !== undefined)
        host.recorder.event(eventReferenceOf(subject), 'Warning', 'Failed', `Error: ${pulled.waiting.reason}`)
      return pulled
    }
    if (host.runtime.capabilities.registries) volumeImageIds.set(name, pulled.imageId)
    else if (subPath !== '' && !hasPath(imageFiles(pulled, pod), subPath)) {
      const message = `ImageVolumeMountFailed: image ${JSON.stringify(image)} has no ${JSON.stringify(subPath)}`
      return reportFailure(host, request, 'CreateContainerError', message)
    }
  }
  const pulled = yield* pullImage(host, {
    subject,
    image: container.image ?? '',
    policy: container.imagePullPolicy,
    backOff,
    isWanted
  })
  return pulled.ok ? { ok: true, pulled, volumeImageIds } : pulled
}

/** Returns the waiting state and the event message for a container that keeps failing. */
export const crashBackOffText = (
  pod: Pod,
  container: string,
  delayMs: number
): { waiting: { reason: string; message: string }; event: string } => ({
  waiting: {
    reason: 'CrashLoopBackOff',
    message: `back-off ${formatGoDuration(delayMs)} restarting failed container=${container} pod=${formatPod(pod)}`
  },
  event: `Back-off restarting failed container ${container} in pod ${formatPod(pod)}`
})
