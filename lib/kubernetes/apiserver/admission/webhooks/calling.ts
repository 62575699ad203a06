// Lists the admission webhooks, matches them against a request, and calls them.
//
// A slow, unreachable or broken webhook delays a request by at most its timeout, and then its failure policy applies.
// Requests that the cluster needs to keep running never wait for a webhook (see `mayBeAsked`).

import type { Flow } from '../../../../runtime/actor/index.js'
import { Environment } from '../../../cel/index.js'
import type { Kind, Webhook, WebhookConfiguration } from '../../../kinds/index.js'
import { errors, parseJson, StatusError, writeJson } from '../../../object/index.js'
import { callWebhook } from '../../remote/call.js'
import { statusFault } from '../../remote/following.js'
import { warn } from '../../request/call.js'
import { shownAs } from '../../request/conversion.js'
import { makeUid } from '../../resources/uid.js'
import { entriesOf, oncePerEntry } from '../../storage/lookup.js'
import { type Attributes, isExempt, type Named } from '../attributes.js'
import { type Condition, conditionsOf, evaluated, holds, type Shown, subjectOf } from '../expressions.js'
import { matched } from '../matching.js'
import type { PluginContext } from '../plugin.js'
import { type Judgement, judgementOf, reviewOf, reviewVersion } from './review.js'

export interface Hook<T extends Webhook = Webhook> {
  readonly webhook: T
  /** The id is unique among the webhooks of the same kind. */
  readonly id: string
  readonly configuration: string
  readonly conditions: readonly Condition[]
}

/** A webhook, and the group and version in which it matched the request. */
export interface Invocation<T extends Webhook = Webhook> {
  readonly hook: Hook<T>
  readonly named: Named
}

const environment = new Environment({})

/** Returns the webhooks, sorted by the name of their configuration. */
export const hooksOf = <T extends Webhook>(context: PluginContext, kind: Kind): readonly Hook<T>[] =>
  entriesOf(context, kind).flatMap(read) as Hook<T>[]

const read = oncePerEntry((entry): readonly Hook[] =>
  ((entry.object() as WebhookConfiguration<Webhook>).webhooks ?? []).map((webhook, index) => ({
    webhook,
    id: `${entry.key} ${index}`,
    configuration: entry.name,
    conditions: conditionsOf(webhook.matchConditions, environment)
  }))
)

const ownNamespaces = ['kube-system', 'kube-node-lease']
const ownUser = 'system:apiserver'

/**
 * Webhooks are skipped for this server's own requests, and for built-in components in the system namespaces, where
 * their leases are. An unreachable webhook could otherwise prevent the cluster from ever starting again. New pods and
 * the requests of other clients are not exempt.
 */
export function mayBeAsked(attributes: Attributes): boolean {
  const { call, operation } = attributes.admission
  const isNewPod = operation === 'CREATE' && call.target.resource === 'pods' && attributes.subresource === ''
  const isOwn = call.inside && ownNamespaces.includes(attributes.namespace) && !isNewPod
  return !isExempt(attributes) && !isOwn && call.user.name !== ownUser
}

export function* invocationOf<T extends Webhook>(
  context: PluginContext,
  attributes: Attributes,
  hook: Hook<T>
): Flow<Invocation<T> | undefined> {
  const { webhook, conditions } = hook
  const { rules = [], matchPolicy, namespaceSelector, objectSelector, failurePolicy } = webhook
  const named = yield* matched(context, attributes, { rules, matchPolicy, namespaceSelector, objectSelector })
  if (named === undefined) return undefined
  if (conditions.length === 0) return { hook, named }
  const subject = subjectOf(attributes, named, yield* shownTo(context, attributes, named))
  const result = yield* evaluated(context, attributes, subject, one => holds(conditions, environment, one))
  if (result === true) return { hook, named }
  if (result === false || failurePolicy === 'Ignore') return undefined
  throw errors.forbidden(attributes.admission.call.resource.groupResource, attributes.name, result)
}

/** Converts the request's objects to the version that a webhook or policy matched. */
export function* shownTo(context: PluginContext, { admission, asked, subresource }: Attributes, { view }: Named): Flow<Shown> {
  const { object, old } = admission
  if (view === asked.view || (subresource !== '' && (object ?? old)?.kind !== asked.view.kind.kind)) return { object, old }
  return {
    object: object && (yield* shownAs(context, object, asked.view, view)),
    old: old && (yield* shownAs(context, old, asked.view, view))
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
export function* ask(
  context: PluginContext,
  attributes: Attributes,
  { hook: { webhook }, named }: Invocation,
  shown: Shown,
  mutates: boolean
): Flow<Judgement | undefined> {
  const { admission } = attributes
  const { name = '', sideEffects } = webhook
  if (admission.dryRun && sideEffects !== 'None' && sideEffects !== 'NoneOnDryRun')
    throw errors.badRequest(`admission webhook ${JSON.stringify(name)} does not support dry run`)
  const said = yield* judgementFor(context, attributes, webhook, named, shown, mutates)
  if (typeof said === 'string') {
    const why = `failed calling webhook ${JSON.stringify(name)}: ${said}`
    if (context.ctx.nowMs >= admission.call.deadlineMs) throw errors.timeout('request did not complete within requested timeout')
    if (webhook.failurePolicy !== 'Ignore') throw errors.internalError(why)
    context.ctx.log('webhook ignored', { why })
    return undefined
  }
  warn(admission.call, said.warnings)
  for (const [key, value] of Object.entries(said.annotations)) admission.call.audited?.annotate(`${name}/${key}`, value)
  if (!said.allowed) throw refusalOf(name, said)
  return said
}

/** Returns the webhook's response, or an error message if the call failed. */
function* judgementFor(
  context: PluginContext,
  attributes: Attributes,
  webhook: Webhook,
  named: Named,
  { object, old }: Shown,
  mutates: boolean
): Flow<Judgement | string> {
  const { ctx } = context
  const version = reviewVersion(webhook.admissionReviewVersions)
  if (version === undefined)
    return 'could not create admission objects: webhook does not accept known AdmissionReview versions (v1, v1beta1)'
  const uid = makeUid(ctx)
  const { timeoutSeconds = timeoutSecondsDefault } = webhook
  const timeoutMs = Math.max(1, Math.min(timeoutSeconds * secondMs, attributes.admission.call.deadlineMs - ctx.nowMs))
  const called = yield* callWebhook(context, webhook.clientConfig ?? {}, {
    method: 'POST',
    query: `?timeout=${Math.ceil(timeoutMs / secondMs)}s`,
    headers: { 'content-type': 'application/json', accept: 'application/json, */*', 'user-agent': 'kube-apiserver-admission' },
    body: encoder.encode(writeJson(reviewOf(version, uid, attributes, named, object, old))),
    timeoutMs
  })
  if (!called.ok) return `failed to call webhook: ${called.why}`
  const fault = statusFault(called.response)
  if (fault !== undefined) return `failed to call webhook: ${fault}`
  let answer: unknown
  try {
    answer = parseJson(decoder.decode(called.response.body))
  } catch (error) {
    return `failed to call webhook: ${error instanceof Error ? error.message : String(error)}`
  }
  return judgementOf(answer, version, uid, mutates)
}

/** Passes the webhook's status on to the client, but always with an error code. */
function refusalOf(name: string, { status = {} }: Judgement): StatusError {
  const denied = `admission webhook ${JSON.stringify(name)} denied the request`
  const { code = 0, message, reason } = status
  const why = message || reason
  return new StatusError({
    ...status,
    kind: 'Status',
    apiVersion: 'v1',
    metadata: {},
    status: 'Failure',
    message: why ? `${denied}: ${why}` : `${denied} without explanation`,
    code: code >= 400 && code <= 599 ? code : 400
  })
}
