// Pulls the image of a container or a volume to the node. Failures are reported with upstream's reasons, messages and events.

import type { Flow } from '../../../runtime/actor/index.js'
import { type BackOffEntry, goDuration, retryAtMs, tried } from '../crash-back-off.js'
import { fetchPullSecrets, warnOfMissing } from '../inputs/pull-secrets.js'
import { byFault } from '../pod-faults.js'
import { type PodHost, type Subject, subjectOf } from '../pod-host.js'
import type { Pull, PulledImage, PullOptions, PullProgress } from '../runtime.js'

/** The back-off state after a failed pull. */
export interface PullBackOff {
  readonly image: string
  readonly entry: BackOffEntry
  readonly failedAtMs: number
  readonly message: string
}

export interface PullRequest {
  readonly subject: Subject // The pod or container that events refer to.
  readonly image: string
  readonly policy: string | undefined
  readonly backOff: PullBackOff | undefined
  /** Returns false once the pod terminates or specifies another image, which cancels the pull. */
  isWanted(): boolean
}

export type Pulled = PulledImage | PullFailure

export interface PullFailure {
  readonly ok: false
  /** The container's waiting state. It is absent if the pull was cancelled. */
  readonly waiting?: { readonly reason: string; readonly message: string }
  readonly retryAtMs: number
  readonly pullBackOff?: PullBackOff
}

export const configRetryMs = 10_000 // Upstream's pod worker backs off for the same time after a failed sync.
export const givenUp: PullFailure = { ok: false, retryAtMs: 0 }
const backOffShownMs = 1_000 // The status shows ErrImagePull for this long before it changes to ImagePullBackOff.
/** The real time until the first progress event. The interval then doubles, because a pod is limited to a burst of 25 events. */
const firstProgressMs = 5_000

export function* pullImage(host: PodHost, request: PullRequest): Flow<Pulled> {
  const { recorder, runtime, ctx, faults } = host
  const { programs, registries } = runtime.capabilities
  const { image, policy, subject } = request
  const backOff = request.backOff?.image === image ? request.backOff : undefined
  const isBackingOff = backOff !== undefined && retryAtMs(backOff.entry, backOff.failedAtMs) > ctx.clusterMs
  // A runtime with real images is still checked during back-off, because the user may have loaded the image in the meantime.
  if (isBackingOff && !registries) return backedOff(host, request, backOff)
  const found = yield* runtime.imageStatus(image)
  const about = subjectOf(subject)
  const failed = (reason: string, message: string): PullFailure => ({
    ok: false,
    waiting: { reason, message },
    retryAtMs: ctx.clusterMs + configRetryMs
  })
  if (found?.ok === false) {
    recorder.event(about, 'Warning', 'InspectFailed', found.message)
    recorder.event(about, 'Warning', 'Failed', `Error: ${found.reason}`)
    return failed(found.reason, found.message)
  }
  // An injected pull fault makes the image appear missing from the node and its registry appear down.
  const isDown = (found !== undefined || registries) && subject.container !== undefined && faults.failsPull(subject.pod, subject.container)
  if (found !== undefined && !isDown && (policy !== 'Always' || !programs) && (!registries || (yield* mayUse(host, subject, found)))) {
    const access = host.gates.has('KubeletEnsureSecretPulledImages') ? ' and can be accessed by the pod' : ''
    if (programs) recorder.event(about, 'Normal', 'Pulled', `Container image "${image}" already present on machine${access}`)
    return found
  }
  if (policy === 'Never') {
    const absent = `Container image "${image}" is not present with pull policy of Never${yield* suggestion(host, image)}`
    recorder.event(about, 'Warning', 'ErrImageNeverPull', absent)
    return failed('ErrImageNeverPull', absent)
  }
  if (isBackingOff) return backedOff(host, request, backOff)
  const pulled = isDown ? unavailable(host, request, found?.image ?? image) : yield* pull(host, request)
  if (pulled === undefined || pulled.ok) return pulled ?? givenUp
  const { reason, message } = pulled
  recorder.event(about, 'Warning', 'Failed', `Failed to pull image "${image}": ${message}`)
  recorder.event(about, 'Warning', 'Failed', 'Error: ErrImagePull')
  // Upstream syncs again immediately after a failed pull and then reports the back-off, so the retry delay is short.
  const nowMs = ctx.clusterMs
  const pullBackOff = { image, entry: tried(backOff?.entry, nowMs), failedAtMs: nowMs, message }
  return { ok: false, waiting: { reason, message }, retryAtMs: nowMs + backOffShownMs, pullBackOff }
}

/** Returns a hint to append to an error message if an image with a similar name was loaded. */
function* suggestion({ runtime }: PodHost, image: string): Flow<string> {
  const names = runtime.similarImages === undefined ? [] : yield* runtime.similarImages(image)
  if (names.length === 0) return ''
  const quoted = names.map(name => `"${name}"`).join(' or ')
  return `; did you mean the loaded image ${quoted}? Use that name, or rename it with \`kabuki image load --tag\``
}

/** An image that was pulled with another pod's credentials has to be pulled again. */
function* mayUse(host: PodHost, { pod }: Subject, image: PulledImage): Flow<boolean> {
  const { gates, runtime } = host
  if (!gates.has('KubeletEnsureSecretPulledImages') || runtime.mayUse?.(image, []) !== false) return true
  return runtime.mayUse(image, (yield* fetchPullSecrets(host, pod)).secrets)
}

/** Returns undefined if the pull was cancelled. */
function* pull(host: PodHost, request: PullRequest): Flow<Pull | undefined> {
  const { recorder, runtime, ctx } = host
  const { image, subject } = request
  const { registries } = runtime.capabilities
  const { secrets, missing } = registries ? yield* fetchPullSecrets(host, subject.pod) : { secrets: [], missing: [] }
  const warnsLate = host.gates.has('PullSecretWarningAfterFailure')
  if (!warnsLate) warnOfMissing(host, subject.pod, missing)
  const about = subjectOf(subject)
  recorder.event(about, 'Normal', 'Pulling', `Pulling image "${image}"`)
  const beganMs = ctx.nowMs
  const pulled = yield* runtime.pullImage(image, { secrets, watch: watcher(host, request) })
  if (warnsLate && pulled?.ok === false) warnOfMissing(host, subject.pod, missing)
  if (pulled?.ok !== true) return pulled && { ...pulled, message: `${pulled.message}${yield* suggestion(host, image)}` }
  const took = goDuration(registries ? Math.round(ctx.nowMs - beganMs) : 0)
  const message = `Successfully pulled image "${image}" in ${took} (${took} including waiting). Image size: ${pulled.sizeBytes ?? 0} bytes.`
  recorder.event(about, 'Normal', 'Pulled', message)
  return pulled
}

/** Returns a callback that reports the progress of a long pull as events, at increasing intervals. */
function watcher({ ctx, recorder }: PodHost, { subject, image, isWanted }: PullRequest): PullOptions['watch'] {
  const beganMs = ctx.nowMs
  let dueAfterMs = firstProgressMs
  let latest: PullProgress | undefined
  return progress => {
    latest = progress ?? latest
    if (latest !== undefined && ctx.nowMs - beganMs >= dueAfterMs) {
      const text = `${megabytes(latest.doneBytes)} of ${megabytes(latest.totalBytes)} MB after ${goDuration(dueAfterMs)}`
      recorder.event(subjectOf(subject), 'Normal', 'Pulling', `Pulling image "${image}": ${text}`)
      dueAfterMs *= 2
    }
    return isWanted()
  }
}

const megabytes = (bytes: number): string => (bytes / 1e6).toFixed(1)

function unavailable({ recorder }: PodHost, { subject, image }: PullRequest, normalised: string): Pull {
  recorder.event(subjectOf(subject), 'Normal', 'Pulling', `Pulling image "${image}"`)
  const message = `failed to pull and unpack image "${normalised}": 503 Service Unavailable: ${byFault}`
  return { ok: false, reason: 'ErrImagePull', message }
}

function backedOff({ recorder, runtime, ctx }: PodHost, { subject, image }: PullRequest, backOff: PullBackOff): PullFailure {
  const about = subjectOf(subject)
  recorder.event(about, 'Normal', 'BackOff', `Back-off pulling image "${image}"`)
  recorder.event(about, 'Warning', 'Failed', 'Error: ImagePullBackOff')
  const dueMs = retryAtMs(backOff.entry, backOff.failedAtMs)
  return {
    ok: false,
    waiting: { reason: 'ImagePullBackOff', message: `Back-off pulling image "${image}": ErrImagePull: ${backOff.message}` },
    retryAtMs: runtime.capabilities.registries ? Math.min(dueMs, ctx.clusterMs + configRetryMs) : dueMs
  }
}
