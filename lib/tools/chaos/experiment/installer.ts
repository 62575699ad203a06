// Installs manifests in their order, and runs their Helm hooks as `helm install` does.

import { isConditionTrue } from '../../../kubernetes/object/index.js'
import { formatDuration } from '../../../runtime/std/index.js'
import { describeRejection, hasDeletePolicy, inInstallOrder } from '../../manifests/index.js'
import { describeApiError, type ExperimentApiClient, selectionOf } from './api-client.js'
import { type ExperimentHost, ExperimentRunError, sleep, type Task } from './cluster-interface.js'
import type { Manifest } from './experiment.js'
import { describeUnhealthyPods } from './unhealthy-pods.js'

export interface InstallContext {
  readonly host: ExperimentHost
  readonly client: ExperimentApiClient
  /**
   * Without real images, a hook may fail only because its program is missing. It then adds a warning instead of ending
   * the run.
   */
  readonly hasRealImages: boolean
  readonly warnings: string[]
  onFailedHook?(hook: Manifest): void
}

/** Helm waits for five minutes. */
const hookTimeoutMs = { real: 300_000, imitated: 30_000 }
const pollMs = 200
const rejectionsMax = 10

/** A webhook rejects requests until its pods run, so it may keep them from being created. */
export const isWebhookConfiguration = ({ object }: Pick<Manifest, 'object'>): boolean =>
  /^(Mutating|Validating)WebhookConfiguration$/.test(object.kind)

/** Throws an `ExperimentRunError` that names the file and line of each rejected object. */
export function* install(manifests: readonly Manifest[], context: InstallContext): Task<void> {
  const [first, preInstall, main, postInstall] = inInstallOrder(manifests)
  for (const manifest of first) yield* apply(manifest, context)
  yield* runHooks(preInstall, context)
  // An object may need a later one, as a Pod needs its ServiceAccount. A second `kubectl apply` would create it.
  const rejected: Manifest[] = []
  const errors: ExperimentRunError[] = []
  for (const pass of [main, rejected])
    for (const manifest of pass)
      try {
        if (errors.length < rejectionsMax && !(yield* apply(manifest, context, pass === main))) rejected.push(manifest)
      } catch (error) {
        errors.push(error as ExperimentRunError)
      }
  if (errors.length > 0) throw new ExperimentRunError(errors.map(({ message }) => message).join('\n'), errors[0]?.path)
  // Helm deletes a hook before it creates it again.
  for (const hook of postInstall.filter(manifest => preInstall.includes(manifest)))
    yield* context.client.delete(selectionOf(hook))
  yield* runHooks(postInstall, context)
}

/** With `mayWait`, it returns false if admission forbids the object. */
function* apply(manifest: Manifest, { client }: InstallContext, mayWait = false): Task<boolean> {
  try {
    const response = yield* client.apply(manifest.object, manifest.path)
    if (response.ok || (mayWait && response.error.code === 403)) return response.ok
    const { apiVersion, kind } = manifest.object
    const isUnserved = response.error.message === 'the server could not find the requested resource'
    throw new Error(
      isUnserved
        ? `this version of Kubernetes has no ${kind} in ${apiVersion}: update the apiVersion`
        : describeApiError(response.error)
    )
  } catch (error) {
    throw new ExperimentRunError(describeRejection(manifest, (error as Error).message), manifest.path)
  }
}

function* runHooks(hooks: readonly Manifest[], context: InstallContext): Task<void> {
  for (const hook of hooks) {
    yield* apply(hook, context)
    const problem = ['Job', 'Pod'].includes(hook.object.kind) ? yield* awaitCompletion(hook, context) : undefined
    if (problem === undefined) continue
    const text = describeRejection({ ...hook, suspects: [] }, `this hook ${problem}, which would fail \`helm install\``)
    if (context.hasRealImages)
      throw new ExperimentRunError([text, ...(yield* describeUnhealthyPods(context.client))].join('\n'), hook.path)
    context.onFailedHook?.(hook)
    context.warnings.push(`${text}. It may need its real image, so the run went on`)
  }
  for (const hook of hooks.toReversed())
    if (hasDeletePolicy(hook, 'hook-succeeded')) yield* context.client.delete(selectionOf(hook))
}

function* awaitCompletion(hook: Manifest, { host, client, hasRealImages }: InstallContext): Task<string | undefined> {
  const withinMs = hookTimeoutMs[hasRealImages ? 'real' : 'imitated']
  for (const deadlineMs = host.nowMs() + withinMs; host.nowMs() < deadlineMs; yield* sleep(host, pollMs)) {
    const list = yield* client.list(selectionOf(hook))
    if (!list.ok) continue
    // A finished Job with a short `ttlSecondsAfterFinished` may already be gone.
    const [{ status } = { status: { phase: 'Succeeded' } }] = list.value.items
    if (status?.phase === 'Succeeded' || isConditionTrue(status?.conditions, 'Complete')) return undefined
    if (status?.phase === 'Failed' || isConditionTrue(status?.conditions, 'Failed')) return 'failed'
  }
  return `did not finish within ${formatDuration(withinMs)}`
}
