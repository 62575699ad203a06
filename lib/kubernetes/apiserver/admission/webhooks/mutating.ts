// The MutatingAdmissionWebhook plugin calls the mutating webhooks one after another, before the object is validated.
//
// As upstream, if a webhook changes the object, all plugins run a second time. A webhook is called again only if it has
// `reinvocationPolicy: IfNeeded` and was called before the change.

import type { Flow } from '../../../../runtime/actor/index.js'
import { apiVersionOf, type MutatingWebhook, mutatingWebhookConfigurationKind } from '../../../kinds/index.js'
import {
  type ApiObject,
  applyJsonPatch,
  cloneJson,
  deepEqual,
  errors,
  type Json,
  replaceMembers,
  StatusError,
  writeJson
} from '../../../object/index.js'
import { convertObject } from '../../request/conversion.js'
import { checkObject, type ExpectedType, expectedTypeOf } from '../../request/decoding.js'
import { type AdmissionAttributes, attributesOf, type ResourceIdentity } from '../attributes.js'
import type { AdmissionPlugin, PluginContext } from '../plugin.js'
import type { WebhookResponse } from './admission-review.js'
import {
  type CompiledWebhook,
  convertObjects,
  hooksOf,
  invocationOf,
  invokeWebhook,
  isSubjectToWebhooks
} from './invocation.js'

/** The state that is carried from the first round of admission to the second. */
interface ReinvocationState {
  readonly invoked: Set<string>
  /** The ids of the webhooks to call again. */
  readonly toReinvoke: Set<string>
  output: string
}

const rounds = new WeakMap<ApiObject, ReinvocationState>()

export const mutatingWebhooks: AdmissionPlugin = {
  name: 'MutatingAdmissionWebhook',
  handles: [{ operations: ['CREATE', 'UPDATE', 'DELETE', 'CONNECT'], resources: ['**'] }],
  admit(context, admission) {
    const hooks = hooksOf<MutatingWebhook>(context, mutatingWebhookConfigurationKind)
    if (hooks.length === 0) return undefined
    const attributes = attributesOf(admission)
    return isSubjectToWebhooks(attributes) ? invokeInOrder(context, attributes, hooks) : undefined
  }
}

function* invokeInOrder(
  context: PluginContext,
  attributes: AdmissionAttributes,
  hooks: readonly CompiledWebhook<MutatingWebhook>[]
): Flow<'again' | undefined> {
  const { object } = attributes.admission
  const firstRound = object === undefined ? undefined : rounds.get(object)
  const round = firstRound ?? { invoked: new Set(), toReinvoke: new Set(), output: '' }
  const scheduleReinvocation = (): void => {
    for (const id of round.invoked) round.toReinvoke.add(id)
    round.invoked.clear()
  }
  if (firstRound !== undefined && writeJson(object) !== firstRound.output) scheduleReinvocation()
  let isChanged = false
  for (const [index, hook] of hooks.entries()) {
    const invocation = yield* invocationOf(context, attributes, hook)
    if (invocation === undefined || (firstRound !== undefined && !round.toReinvoke.has(hook.id))) continue
    const converted = yield* convertObjects(context, attributes, invocation.identity)
    const response = yield* invokeWebhook(context, attributes, invocation, converted, true)
    const keySuffix = `round_${firstRound === undefined ? 0 : 1}_index_${index}`
    const didMutate =
      response?.patch !== undefined &&
      (yield* applyPatch(context, attributes, invocation.identity, converted.object, response.patch, hook))
    addAuditAnnotations(attributes, hook, keySuffix, response, didMutate)
    if (didMutate) {
      isChanged = true
      scheduleReinvocation()
    }
    if (hook.webhook.reinvocationPolicy === 'IfNeeded') round.invoked.add(hook.id)
  }
  if (object !== undefined) rounds.set(object, { ...round, output: writeJson(object) })
  return isChanged && firstRound === undefined ? 'again' : undefined
}

/** Records the outcome of the call and its patch as audit annotations. */
function addAuditAnnotations(
  { admission }: AdmissionAttributes,
  { configuration, webhook: { name = '' } }: CompiledWebhook,
  keySuffix: string,
  response: WebhookResponse | undefined,
  mutated: boolean
): void {
  const { auditRecord } = admission.call
  if (auditRecord === undefined) return
  const key = `mutation.webhook.admission.k8s.io/${keySuffix}`
  if (response === undefined) auditRecord.annotate(`failed-open.${key}`, name)
  auditRecord.annotate(key, JSON.stringify({ configuration, webhook: name, mutated }))
  if (response?.patch === undefined || !auditRecord.isLevelAtLeast('Request')) return
  const patch = { configuration, webhook: name, patch: response.patch, patchType: 'JSONPatch' }
  auditRecord.annotate(`patch.webhook.admission.k8s.io/${keySuffix}`, writeJson(patch))
}

/** Returns true if the object changed. */
function* applyPatch(
  context: PluginContext,
  attributes: AdmissionAttributes,
  identity: ResourceIdentity,
  converted: ApiObject | undefined,
  patch: Json[],
  { webhook: { name = '' } }: CompiledWebhook
): Flow<boolean> {
  const { object } = attributes.admission
  if (object === undefined || converted === undefined) {
    const message = `admission webhook ${JSON.stringify(name)} attempted to modify the object, which is not supported for this operation`
    throw errors.internalError(message)
  }
  const result = applyJsonPatch(converted as unknown as Json, patch)
  if (!result.ok) throw errors.internalError(result.detail ?? result.error.message)
  return yield* replaceObject(context, attributes, identity, result.value)
}

/**
 * Replaces the request's object in place with `value`, which is in the matched version. Returns true if the object
 * changed.
 */
export function* replaceObject(
  context: PluginContext,
  { admission, requested, subresource }: AdmissionAttributes,
  { view, kind }: ResourceIdentity,
  value: Json
): Flow<boolean> {
  const object = admission.object as ApiObject
  const isMainKind = subresource === '' || object.kind === requested.view.kind.kind
  const mutated = isMainKind
    ? decodeObject(context, expectedTypeOf(view.kind), value)
    : decodeSubresourceObject(context, kind, value, object)
  if (isMainKind) view.kind.defaults(mutated)
  const next = isMainKind ? yield* convertObject(context, mutated, view, requested.view) : mutated
  if (deepEqual(next, object)) return false
  replaceMembers(object, next)
  return true
}

/** Decodes the value as if a client had sent it, which drops unknown fields. */
function decodeObject(context: PluginContext, expected: ExpectedType, value: Json): ApiObject {
  try {
    return checkObject(cloneJson(value), expected, 'Ignore', context.decoders, [])
  } catch (error) {
    throw error instanceof StatusError ? errors.internalError(error.message) : error
  }
}

/** Decodes the object of a subresource. Connect options have no metadata, so none is added to them. */
function decodeSubresourceObject(
  context: PluginContext,
  { group, version, kind }: ResourceIdentity['kind'],
  value: Json,
  original: Partial<ApiObject>
): ApiObject {
  const schemaName = `io.k8s.api.${group.split('.', 1)[0] || 'core'}.${version}.${kind}`
  const { metadata, ...rest } = decodeObject(
    context,
    { apiVersion: apiVersionOf({ group, version }), kind, schemaName },
    value
  )
  return (original.metadata === undefined ? rest : { ...rest, metadata }) as ApiObject
}
