// ImagePull: an image is brought to the node, or why not, in upstream's reasons, words and events: that of a container, or of a volume.

import { type BackOffEntry, retryAtMs, tried } from '../crash-back-off.js'
import { byFault } from '../pod-faults.js'
import { type PodHost, type Subject, subjectOf } from '../pod-host.js'
import type { Pull } from '../runtime.js'

/** What a pull that failed leaves behind. */
export interface PullBackOff {
  readonly image: string
  readonly entry: BackOffEntry
  readonly failedAtMs: number
}

export interface PullRequest {
  readonly subject: Subject // Whom events are about.
  readonly image: string
  readonly policy: string | undefined
  readonly backOff: PullBackOff | undefined
}

export type Pulled = (Pull & { readonly ok: true }) | PullFailure

export interface PullFailure {
  readonly ok: false
  readonly reason: string
  readonly message: string
  readonly retryAtMs: number
  readonly pullBackOff?: PullBackOff
}

export const configRetryMs = 10_000 // As upstream's pod worker backs off after a failed sync.
const backOffShownMs = 1_000 // ErrImagePull is seen this long before ImagePullBackOff takes its place.

export function pullImage(host: PodHost, request: PullRequest): Pulled {
  const { recorder, runtime, ctx } = host
  const { image, policy, backOff } = request
  const subject = subjectOf(request.subject)
  const nowMs = ctx.clusterMs
  const own = backOff?.image === image ? backOff : undefined
  const dueMs = own === undefined ? 0 : retryAtMs(own.entry, own.failedAtMs)
  if (dueMs > nowMs) return backedOff(host, request, dueMs)
  const pulled = pull(host, request)
  if (pulled.ok) {
    if (runtime.kind === 'simulated') return pulled
    if (policy !== 'Always') recorder.event(subject, 'Normal', 'Pulled', `Container image "${image}" already present on machine`)
    else {
      recorder.event(subject, 'Normal', 'Pulling', `Pulling image "${image}"`)
      recorder.event(subject, 'Normal', 'Pulled', `Successfully pulled image "${image}" in 0s (0s including waiting). Image size: 0 bytes.`)
    }
    return pulled
  }
  const { reason, message } = pulled
  if (reason === 'InvalidImageName') {
    recorder.event(subject, 'Warning', 'InspectFailed', message)
    recorder.event(subject, 'Warning', 'Failed', 'Error: InvalidImageName')
    return { ok: false, reason, message, retryAtMs: nowMs + configRetryMs }
  }
  if (policy === 'Never') {
    const absent = `Container image "${image}" is not present with pull policy of Never`
    recorder.event(subject, 'Warning', 'ErrImageNeverPull', absent)
    return { ok: false, reason: 'ErrImageNeverPull', message: absent, retryAtMs: nowMs + configRetryMs }
  }
  recorder.event(subject, 'Normal', 'Pulling', `Pulling image "${image}"`)
  recorder.event(subject, 'Warning', 'Failed', `Failed to pull image "${image}": ${message}`)
  recorder.event(subject, 'Warning', 'Failed', 'Error: ErrImagePull')
  // Upstream looks again at once, and then finds itself in back-off.
  const pullBackOff = { image, entry: tried(own?.entry, nowMs), failedAtMs: nowMs }
  return { ok: false, reason, message, retryAtMs: nowMs + backOffShownMs, pullBackOff }
}

/** Under a fault the node does not have the image, and its registry is down. */
function pull({ runtime, faults }: PodHost, { subject: { pod, container }, image }: PullRequest): Pull {
  const pulled = runtime.pull(image)
  if (!pulled.ok || container === undefined || !faults.failsPull(pod, container)) return pulled
  const message = `failed to pull and unpack image "${pulled.image}": 503 Service Unavailable: ${byFault}`
  return { ok: false, reason: 'ErrImagePull', message }
}

function backedOff(host: PodHost, request: PullRequest, dueMs: number): PullFailure {
  const { recorder } = host
  const { subject, image } = request
  const about = subjectOf(subject)
  recorder.event(about, 'Normal', 'BackOff', `Back-off pulling image "${image}"`)
  recorder.event(about, 'Warning', 'Failed', 'Error: ImagePullBackOff')
  const pulled = pull(host, request)
  const why = pulled.ok ? '' : `: ErrImagePull: ${pulled.message}`
  return { ok: false, reason: 'ImagePullBackOff', message: `Back-off pulling image "${image}"${why}`, retryAtMs: dueMs }
}
