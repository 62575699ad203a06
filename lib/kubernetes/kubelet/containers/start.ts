// ContainerStart: the steps from a container of a pod's spec to one that runs: image, volumes, environment, start. Flows; each
// step that fails says why, in upstream's reasons and words, and when to try again.

import type { Flow } from '../../../runtime/actor/index.js'
import type { Pod } from '../../kinds/index.js'
import type { ContainerRun } from '../container-view.js'
import { goDuration } from '../crash-back-off.js'
import { withAdvice } from '../inputs/missing-input.js'
import { fetchEnvironment } from '../inputs/pod-inputs.js'
import { type PodHost, podText, subjectOf } from '../pod-host.js'
import { hasPath, imageFiles } from '../volumes/image-volume.js'
import { type ConfigRequest, containerConfig, nameRefusal, rootRefusal, subPathRefusal } from './config.js'
import { annotateHostPorts } from './host-ports.js'
import { configRetryMs, type PullBackOff, type Pulled, type PullFailure, pullImage } from './image-pull.js'
import { runOf } from './recovery.js'

export interface StartRequest extends ConfigRequest {
  readonly pullBackOff: PullBackOff | undefined
}

export type StartResult = { readonly ok: true; readonly run: ContainerRun } | PullFailure

export function* startContainer(host: PodHost, request: StartRequest): Flow<StartResult> {
  const pulled = pullImages(host, request)
  if (!pulled.ok) return pulled
  const { pod, container, init, podIp } = request
  const simulated = host.runtime.kind === 'simulated'
  const environment = simulated ? ({ ok: true, env: {} } as const) : yield* fetchEnvironment(host, pod, container, podIp)
  const subject = subjectOf({ pod, container, init })
  const refusal = environment.ok
    ? (rootRefusal(pod, container, pulled.user) ??
      (simulated ? undefined : (nameRefusal(pod, host.facts.name) ?? subPathRefusal(container, environment.env))))
    : environment.message
  if (!environment.ok || refusal !== undefined) {
    const message = withAdvice(host.runtime, pod.metadata.namespace ?? '', refusal ?? '')
    host.recorder.event(subject, 'Warning', 'Failed', `Error: ${message}`)
    return { ok: false, reason: 'CreateContainerConfigError', message, retryAtMs: host.ctx.clusterMs + configRetryMs }
  }
  const config = containerConfig(host, request, pulled, environment.env)
  const started = yield* host.runtime.start(config)
  if (!started.ok) {
    const message = started.error.detail
    host.recorder.event(subject, 'Warning', 'Failed', `Error: ${message}`)
    const reason = started.error.code === 'unfit' ? 'CreateContainerConfigError' : 'RunContainerError'
    return { ok: false, reason, message, retryAtMs: host.ctx.clusterMs + configRetryMs }
  }
  // By the thousand, events are most of the writes: simulated containers tell of their start, and leave out how it came about.
  if (!simulated) host.recorder.event(subject, 'Normal', 'Created', `Created container: ${container.name}`)
  const { exit } = started.value
  if (exit?.reason === 'StartError') host.recorder.event(subject, 'Warning', 'Failed', `Error: ${exit.message}`)
  else host.recorder.event(subject, 'Normal', 'Started', `Started container ${container.name}`)
  for (const note of started.value.notes) host.recorder.event(subject, 'Normal', 'StandIn', note)
  host.ctx.run(annotateHostPorts(host, pod, started.value))
  return { ok: true, run: runOf(started.value) }
}

/** The images of a container: those of volumes that it mounts, then its own. One that is missing keeps back only who mounts it. */
function pullImages(host: PodHost, { pod, container, init, pullBackOff: backOff }: StartRequest): Pulled {
  for (const { name, subPath = '' } of container.volumeMounts ?? []) {
    const volume = pod.spec.volumes?.find(one => one.name === name)?.image
    if (volume === undefined) continue
    const image = volume.reference ?? ''
    const pulled = pullImage(host, { subject: { pod }, image, policy: volume.pullPolicy, backOff })
    if (!pulled.ok) {
      host.recorder.event(subjectOf({ pod, container, init }), 'Warning', 'Failed', `Error: ${pulled.reason}`)
      return pulled
    }
    if (subPath === '' || hasPath(imageFiles(pulled, pod), subPath)) continue
    const message = `ImageVolumeMountFailed: image ${JSON.stringify(image)} has no ${JSON.stringify(subPath)}`
    host.recorder.event(subjectOf({ pod, container, init }), 'Warning', 'Failed', `Error: ${message}`)
    return { ok: false, reason: 'CreateContainerError', message, retryAtMs: host.ctx.clusterMs + configRetryMs }
  }
  return pullImage(host, { subject: { pod, container, init }, image: container.image ?? '', policy: container.imagePullPolicy, backOff })
}

/** The waiting state of a container that keeps failing, and its event. */
export const crashBackOffText = (
  pod: Pod,
  container: string,
  delayMs: number
): { waiting: { reason: string; message: string }; event: string } => ({
  waiting: {
    reason: 'CrashLoopBackOff',
    message: `back-off ${goDuration(delayMs)} restarting failed container=${container} pod=${podText(pod)}`
  },
  event: `Back-off restarting failed container ${container} in pod ${podText(pod)}`
})
