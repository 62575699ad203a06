// Pulls the image of a container or a volume to the node. Failures are reported with upstream's reasons, messages and
// events.

import { delay, type Flow } from '../../../runtime/actor/index.js'
import type { PulledImage, PullOptions, PullProgress, PullResult } from '../container-runtime-interface.js'
import { type BackOffEntry, formatGoDuration, nextBackOffEntry, retryAtMs } from '../crash-back-off.js'
import { fetchPullSecrets, warnOfMissingPullSecrets } from '../inputs/pull-secrets.js'
import { injectedFaultNotice } from '../pod-faults.js'
import { type EventSubject, eventReferenceOf, type PodHost } from '../pod-worker-dependencies.js'
import { firstSyncAfterFailures, syncRetryMs } from '../sync-retries.js'

/** The back-off state after a failed pull. */
export interface PullBackOff {
  readonly image: string
  readonly entry: BackOffEntry
  readonly failedAtMs: number
  readonly message: string
}

export interface ImagePullRequest {
  readonly subject: EventSubject // The pod or container that events refer to.
  readonly image: string
  readonly policy: string | undefined
  readonly backOff: PullBackOff | undefined
  /** Returns false once the pod terminates or specifies another image, which cancels the pull. */
  isWanted(): boolean
}

export type ImagePullOutcome = PulledImage | PullFailure

export interface PullFailure {
  readonly ok: false
  /** The container's waiting state. It is absent if the pull was cancelled. */
  readonly waiting?: { readonly reason: string; readonly message: string }
  /** It replaces the waiting state's message in the record of causes. */
  readonly recordedMessage?: string
  readonly retryAtMs: number
  readonly pullBackOff?: PullBackOff
}

export const pullCancelled: PullFailure = { ok: false, retryAtMs: 0 }
const pullErrorVisibleMs = 1_000 // The status shows ErrImagePull for this long before it changes to ImagePullBackOff.
/**
 * The time until the first progress event. The interval then doubles, because a pod is limited to a burst of 25
 * events.
 */
const firstProgressMs = 5_000

export function* pullImage(host: PodHost, request: ImagePullRequest): Flow<ImagePullOutcome> {
  const { recorder, runtime, ctx, faults } = host
  const { programs, registries } = runtime.capabilities
  const { image, policy, subject } = request
  const backOff = request.backOff?.image === image ? request.backOff : undefined
  const isBackingOff = backOff !== undefined && retryAtMs(backOff.entry, backOff.failedAtMs) > ctx.clusterMs
  // A runtime with real images is still checked during back-off, because the user may have loaded the image in the
  // meantime.
  if (isBackingOff && !registries) return reportBackOff(host, request, backOff)
  const localImage = yield* runtime.imageStatus(image)
  const involvedObject = eventReferenceOf(subject)
  const failed = (reason: string, message: string): PullFailure => ({
    ok: false,
    waiting: { reason, message },
    retryAtMs: ctx.clusterMs + syncRetryMs(host)
  })
  if (localImage?.ok === false) {
    recorder.event(involvedObject, 'Warning', 'InspectFailed', localImage.message)
    recorder.event(involvedObject, 'Warning', 'Failed', `Error: ${localImage.reason}`)
    return failed(localImage.reason, localImage.message)
  }
  // An injected pull fault makes the image appear missing from the node and its registry appear down.
  const isRegistryDown =
    (localImage !== undefined || registries) &&
    subject.container !== undefined &&
    faults.failsPull(subject.pod, subject.container)
  if (
    localImage !== undefined &&
    !isRegistryDown &&
    (policy !== 'Always' || !programs) &&
    (!registries || (yield* mayUse(host, subject, localImage)))
  ) {
    const access = host.gates.has('KubeletEnsureSecretPulledImages') ? ' and can be accessed by the pod' : ''
    if (programs)
      recorder.event(
        involvedObject,
        'Normal',
        'Pulled',
        `Container image "${image}" already present on machine${access}`
      )
    return localImage
  }
  if (policy === 'Never') {
    const absentMessage = `Container image "${image}" is not present with pull policy of Never${yield* suggestSimilarImage(host, image)}`
    recorder.event(involvedObject, 'Warning', 'ErrImageNeverPull', absentMessage)
    return failed('ErrImageNeverPull', absentMessage)
  }
  if (isBackingOff) return reportBackOff(host, request, backOff)
  const pulled = isRegistryDown
    ? failAsUnavailable(host, request, localImage?.image ?? image)
    : yield* pull(host, request)
  if (pulled === undefined || pulled.ok) return pulled ?? pullCancelled
  const { reason, message } = pulled
  recorder.event(involvedObject, 'Warning', 'Failed', `Failed to pull image "${image}": ${message}`)
  recorder.event(involvedObject, 'Warning', 'Failed', 'Error: ErrImagePull')
  // Upstream syncs again immediately after a failed pull and then reports the back-off, so the retry delay is short.
  const nowMs = ctx.clusterMs
  const pullBackOff = { image, entry: nextBackOffEntry(backOff?.entry, nowMs), failedAtMs: nowMs, message }
  return { ok: false, waiting: { reason, message }, retryAtMs: nowMs + pullErrorVisibleMs, pullBackOff }
}

/** Returns a hint to append to an error message if an image with a similar name was loaded. */
function* suggestSimilarImage({ runtime }: PodHost, image: string): Flow<string> {
  const names = runtime.similarImages === undefined ? [] : yield* runtime.similarImages(image)
  if (names.length === 0) return ''
  const quoted = names.map(name => `"${name}"`).join(' or ')
  return `; did you mean the loaded image ${quoted}? Use that name, or rename it with \`kabuki image load --tag\``
}

/**
 * Returns whether the pod may use an image that is already on the node. Under the gate KubeletEnsureSecretPulledImages,
 * an image that was pulled with credentials that this pod lacks must be pulled again.
 */
function* mayUse(host: PodHost, { pod }: EventSubject, image: PulledImage): Flow<boolean> {
  const { gates, runtime } = host
  if (!gates.has('KubeletEnsureSecretPulledImages') || runtime.mayUseImage?.(image, []) !== false) return true
  return runtime.mayUseImage(image, (yield* fetchPullSecrets(host, pod)).secrets)
}

/** Returns undefined if the pull was cancelled. */
function* pull(host: PodHost, request: ImagePullRequest): Flow<PullResult | undefined> {
  const { recorder, runtime, ctx } = host
  const { image, subject } = request
  const { registries } = runtime.capabilities
  const { secrets, missing } = registries ? yield* fetchPullSecrets(host, subject.pod) : { secrets: [], missing: [] }
  const warnsLate = host.gates.has('PullSecretWarningAfterFailure')
  if (!warnsLate) warnOfMissingPullSecrets(host, subject.pod, missing)
  const involvedObject = eventReferenceOf(subject)
  recorder.event(involvedObject, 'Normal', 'Pulling', `Pulling image "${image}"`)
  const queuedAtMs = ctx.nowMs
  let startedAtMs = queuedAtMs
  function* download(): Flow<PullResult | undefined> {
    startedAtMs = ctx.nowMs
    const simulatedMs = registries ? 0 : host.timing.standInPullMs
    if (simulatedMs > 0) yield* delay(simulatedMs)
    return yield* runtime.pullImage(image, { secrets, watch: progressReporter(host, request) })
  }
  const pulled = yield* host.pulls.run(download(), request.isWanted)
  if (warnsLate && pulled?.ok === false) warnOfMissingPullSecrets(host, subject.pod, missing)
  if (pulled?.ok !== true)
    return pulled && { ...pulled, message: `${pulled.message}${yield* suggestSimilarImage(host, image)}` }
  const since = (atMs: number): string => formatGoDuration(Math.round(ctx.nowMs - atMs))
  const message = `Successfully pulled image "${image}" in ${since(startedAtMs)} (${since(queuedAtMs)} including waiting). Image size: ${pulled.sizeBytes ?? 0} bytes.`
  recorder.event(involvedObject, 'Normal', 'Pulled', message)
  return pulled
}

/** Returns a callback that reports the progress of a long pull as events, at increasing intervals. */
function progressReporter(
  { ctx, recorder }: PodHost,
  { subject, image, isWanted }: ImagePullRequest
): PullOptions['watch'] {
  const startedAtMs = ctx.nowMs
  let dueAfterMs = firstProgressMs
  let latest: PullProgress | undefined
  return progress => {
    latest = progress ?? latest
    if (latest !== undefined && ctx.nowMs - startedAtMs >= dueAfterMs) {
      const text = `${megabytes(latest.doneBytes)} of ${megabytes(latest.totalBytes)} MB after ${formatGoDuration(dueAfterMs)}`
      recorder.event(eventReferenceOf(subject), 'Normal', 'Pulling', `Pulling image "${image}": ${text}`)
      dueAfterMs *= 2
    }
    return isWanted()
  }
}

const megabytes = (bytes: number): string => (bytes / 1e6).toFixed(1)

function failAsUnavailable(
  { recorder }: PodHost,
  { subject, image }: ImagePullRequest,
  normalised: string
): PullResult {
  recorder.event(eventReferenceOf(subject), 'Normal', 'Pulling', `Pulling image "${image}"`)
  const message = `failed to pull and unpack image "${normalised}": 503 Service Unavailable: ${injectedFaultNotice}`
  return { ok: false, reason: 'ErrImagePull', message }
}

function reportBackOff(host: PodHost, { subject, image }: ImagePullRequest, backOff: PullBackOff): PullFailure {
  const { recorder, runtime, ctx } = host
  const involvedObject = eventReferenceOf(subject)
  recorder.event(involvedObject, 'Normal', 'BackOff', `Back-off pulling image "${image}"`)
  recorder.event(involvedObject, 'Warning', 'Failed', 'Error: ImagePullBackOff')
  // A runtime with real images is asked at each sync.
  const dueMs = runtime.capabilities.registries ? ctx.clusterMs + 1 : retryAtMs(backOff.entry, backOff.failedAtMs)
  return {
    ok: false,
    waiting: {
      reason: 'ImagePullBackOff',
      message: `Back-off pulling image "${image}": ErrImagePull: ${backOff.message}`
    },
    retryAtMs: firstSyncAfterFailures(host, backOff.failedAtMs, dueMs)
  }
}
