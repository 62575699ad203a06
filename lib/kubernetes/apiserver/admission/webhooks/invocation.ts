// Lists the admission webhooks, matches them against a request, and calls them.
//
// A slow, unreachable or broken webhook delays a request by at most its timeout, and then its failure policy applies.

import type { Cause, Flow } from '../../../../runtime/actor/index.js'
import { AdmissionEnvironment } from '../../../cel/index.js'
import type { Kind, Webhook, WebhookConfiguration } from '../../../kinds/index.js'
import { errors, parseJson, StatusError, writeJson } from '../../../object/index.js'
import { causedBy } from '../../history/rejection-causes.js'
import { isStall, recordStall } from '../../history/stalled-requests.js'
import { callWebhook, hostOf } from '../../remote/https-client.js'
import { responseErrorMessage } from '../../remote/redirects-and-retries.js'
import { convertObject } from '../../request/conversion.js'
import { addWarnings } from '../../request/resource-request-and-response.js'
import { makeUid } from '../../resources/uid.js'
import { entriesOf, memoizePerEntry } from '../../storage/cache-lookup.js'
import type { CacheEntry } from '../../storage/watch-cache/entry.js'
import { type AdmissionAttributes, isExempt, type ResourceIdentity } from '../attributes.js'
import {
  type CompiledCondition,
  compileConditions,
  evaluateConditions,
  evaluateWithAuthorizer,
  subjectOf,
  type VersionedObjects
} from '../cel-match-conditions.js'
import { matchRequest } from '../matching.js'
import type { PluginContext } from '../plugin.js'
import { buildAdmissionReview, parseWebhookResponse, reviewVersion, type WebhookResponse } from './admission-review.js'
import { configurationOf, recordFailedCall } from './failure-history.js'
import { WebhookCallError } from './track-rejections.js'

export interface CompiledWebhook<T extends Webhook = Webhook> {
  readonly webhook: T
  /** The id is unique among the webhooks of the same kind. */
  readonly id: string
  readonly configuration: string
  readonly entry: CacheEntry
  readonly conditions: readonly CompiledCondition[]
}

/** A webhook, and the group and version in which it matched the request. */
export interface WebhookInvocation<T extends Webhook = Webhook> {
  readonly hook: CompiledWebhook<T>
  readonly identity: ResourceIdentity
}

const environment = new AdmissionEnvironment({})

/** Returns the webhooks, sorted by the name of their configuration. */
export const hooksOf = <T extends Webhook>(context: PluginContext, kind: Kind): readonly CompiledWebhook<T>[] =>
  entriesOf(context, kind).flatMap(compileHooks) as CompiledWebhook<T>[]

const compileHooks = memoizePerEntry((entry): readonly CompiledWebhook[] =>
  ((entry.object() as WebhookConfiguration<Webhook>).webhooks ?? []).map((webhook, index) => ({
    webhook,
    id: `${entry.key} ${index}`,
    configuration: entry.name,
    entry,
    conditions: compileConditions(webhook.matchConditions, environment)
  }))
)

const apiserverUser = 'system:apiserver'

/**
 * As upstream, webhooks see the requests of all components, so a dead one can stop the cluster. Only this server's own
 * writes are skipped, because it must start in order to serve the request that deletes such a webhook.
 */
export const isSubjectToWebhooks = (attributes: AdmissionAttributes): boolean =>
  !isExempt(attributes) && attributes.admission.call.user.name !== apiserverUser

export function* invocationOf<T extends Webhook>(
  context: PluginContext,
  attributes: AdmissionAttributes,
  hook: CompiledWebhook<T>
): Flow<WebhookInvocation<T> | undefined> {
  const { webhook, conditions } = hook
  const { rules = [], matchPolicy, namespaceSelector, objectSelector, failurePolicy } = webhook
  const identity = yield* matchRequest(context, attributes, { rules, matchPolicy, namespaceSelector, objectSelector })
  if (identity === undefined) return undefined
  if (conditions.length === 0) return { hook, identity }
  const subject = subjectOf(attributes, identity, yield* convertObjects(context, attributes, identity))
  const result = yield* evaluateWithAuthorizer(context, attributes, subject, fullSubject =>
    evaluateConditions(conditions, environment, fullSubject)
  )
  if (result === true) return { hook, identity }
  if (result === false || failurePolicy === 'Ignore') return undefined
  throw errors.forbidden(attributes.admission.call.resource.groupResource, attributes.name, result)
}

/** Converts the request's objects to the version that a webhook or policy matched. */
export function* convertObjects(
  context: PluginContext,
  { admission, requested, subresource }: AdmissionAttributes,
  { view }: ResourceIdentity
): Flow<VersionedObjects> {
  const { object, old } = admission
  if (view === requested.view || (subresource !== '' && (object ?? old)?.kind !== requested.view.kind.kind))
    return { object, old }
  return {
    object: object && (yield* convertObject(context, object, requested.view, view)),
    old: old && (yield* convertObject(context, old, requested.view, view))
  }
}

// The functions below call a webhook.

const secondMs = 1000
const timeoutSecondsDefault = 10
const encoder = new TextEncoder()
const decoder = new TextDecoder()

/**
 * Throws the error for the client if the webhook denies the request. Returns undefined if the call failed and the
 * failure policy is Ignore.
 */
export function* invokeWebhook(
  context: PluginContext,
  attributes: AdmissionAttributes,
  invocation: WebhookInvocation,
  objects: VersionedObjects,
  mutates: boolean
): Flow<WebhookResponse | undefined> {
  const { webhook, configuration, entry } = invocation.hook
  const { admission } = attributes
  const { name = '', sideEffects } = webhook
  if (admission.dryRun && sideEffects !== 'None' && sideEffects !== 'NoneOnDryRun')
    throw errors.badRequest(`admission webhook ${JSON.stringify(name)} does not support dry run`)
  const { response, causes } = yield* recordFailure(context, attributes, invocation.hook, onPod =>
    sendReview(context, attributes, invocation, { objects, mutates, onPod })
  )
  const call = { hook: { name, configuration, entry, mutates }, attributes }
  if (typeof response === 'string') {
    const detail = `failed calling webhook ${JSON.stringify(name)}: ${response}`
    const isLate = context.ctx.nowMs >= admission.call.deadlineMs
    if (isLate || webhook.failurePolicy !== 'Ignore') context.webhookRejections.recordFailure(call, detail)
    const { status } = isLate
      ? errors.timeout('request did not complete within requested timeout')
      : errors.internalError(detail)
    if (isLate || webhook.failurePolicy !== 'Ignore') throw causedBy(new WebhookCallError(status), ...causes)
    context.ctx.log('webhook ignored', { why: detail })
    return undefined
  }
  addWarnings(admission.call, response.warnings)
  for (const [key, value] of Object.entries(response.annotations))
    admission.call.auditRecord?.annotate(`${name}/${key}`, value)
  if (!response.allowed) {
    const error = webhookDeniedError(name, response)
    context.webhookRejections.recordDenial(call, error.message)
    throw causedBy(error, configurationOf(entry))
  }
  context.webhookRejections.recordAdmission(call)
  return response
}

/**
 * Sends a review, and records it if it fails or keeps the client waiting. The client may cancel the request meanwhile.
 */
function* recordFailure(
  { ctx }: PluginContext,
  { admission: { call } }: AdmissionAttributes,
  { webhook, entry }: CompiledWebhook,
  send: (onPod: (name: string) => void) => Flow<WebhookResponse | string>
): Flow<{ readonly response: WebhookResponse | string; readonly causes: readonly Cause[] }> {
  const startMs = ctx.nowMs
  let pod: string | undefined
  let response: WebhookResponse | string | undefined
  let causes: readonly Cause[] = []
  try {
    response = yield* send(name => {
      pod = name
    })
  } finally {
    const forMs = ctx.nowMs - startMs
    const hasStalled = isStall(forMs, call.deadlineMs - startMs)
    const hasFailed = typeof response === 'string' || (response === undefined && hasStalled)
    if (hasFailed) causes = recordFailedCall(ctx, { webhook, entry, pod, forMs })
    else if (hasStalled) causes = [configurationOf(entry)]
    if (hasStalled) recordStall(ctx, { client: call.from, resource: call.target.resource, causes })
  }
  return { response, causes }
}

interface Review {
  readonly objects: VersionedObjects
  readonly mutates: boolean
  readonly onPod: (name: string) => void
}

/** Returns the webhook's response, or an error message if the call failed. */
function* sendReview(
  context: PluginContext,
  attributes: AdmissionAttributes,
  { hook: { webhook }, identity }: WebhookInvocation,
  { objects: { object, old }, mutates, onPod }: Review
): Flow<WebhookResponse | string> {
  const { ctx } = context
  const version = reviewVersion(webhook.admissionReviewVersions)
  if (version === undefined)
    return 'could not create admission objects: webhook does not accept known AdmissionReview versions (v1, v1beta1)'
  const uid = makeUid(ctx)
  const { timeoutSeconds = timeoutSecondsDefault } = webhook
  const timeoutMs = Math.max(1, Math.min(timeoutSeconds * secondMs, attributes.admission.call.deadlineMs - ctx.nowMs))
  const startMs = ctx.nowMs
  const result = yield* callWebhook(context, webhook.clientConfig ?? {}, {
    method: 'POST',
    query: `?timeout=${Math.ceil(timeoutMs / secondMs)}s`,
    headers: {
      'content-type': 'application/json',
      accept: 'application/json, */*',
      'user-agent': 'kube-apiserver-admission'
    },
    body: encoder.encode(writeJson(buildAdmissionReview(version, uid, attributes, identity, object, old))),
    timeoutMs,
    onPod
  })
  context.metrics.recordWebhookTime(attributes.admission.call.target, startMs, ctx.nowMs)
  context.metrics.recordClientRequest(
    'POST',
    hostOf(webhook.clientConfig ?? {}),
    result.ok ? result.response.status : undefined
  )
  if (!result.ok) return `failed to call webhook: ${result.errorMessage}`
  const problem = responseErrorMessage(result.response)
  if (problem !== undefined) return `failed to call webhook: ${problem}`
  let review: unknown
  try {
    review = parseJson(decoder.decode(result.response.body))
  } catch (error) {
    return `failed to call webhook: ${error instanceof Error ? error.message : String(error)}`
  }
  return parseWebhookResponse(review, version, uid, mutates)
}

/** Passes the webhook's status on to the client, but always with an error code. */
function webhookDeniedError(name: string, { status = {} }: WebhookResponse): StatusError {
  const denied = `admission webhook ${JSON.stringify(name)} denied the request`
  const { code = 0, message, reason } = status
  const detail = message || reason
  return new StatusError({
    ...status,
    kind: 'Status',
    apiVersion: 'v1',
    metadata: {},
    status: 'Failure',
    message: detail ? `${denied}: ${detail}` : `${denied} without explanation`,
    code: code >= 400 && code <= 599 ? code : 400
  })
}
