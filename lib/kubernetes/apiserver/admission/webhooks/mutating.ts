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
import { shownAs } from '../../request/conversion.js'
import { checkObject, type Expected, expectedOf } from '../../request/decoding.js'
import { type Attributes, attributesOf, type Named } from '../attributes.js'
import type { Plugin, PluginContext } from '../plugin.js'
import { ask, type Hook, hooksOf, invocationOf, mayBeAsked, shownTo } from './calling.js'
import type { Judgement } from './review.js'

/** The state that is carried from the first round of admission to the second. */
interface Round {
  readonly asked: Set<string>
  /** The ids of the webhooks to call again. */
  readonly wanted: Set<string>
  output: string
}

const rounds = new WeakMap<ApiObject, Round>()

export const mutatingWebhooks: Plugin = {
  name: 'MutatingAdmissionWebhook',
  handles: [{ operations: ['CREATE', 'UPDATE', 'DELETE', 'CONNECT'], resources: ['**'] }],
  admit(context, admission) {
    const hooks = hooksOf<MutatingWebhook>(context, mutatingWebhookConfigurationKind)
    if (hooks.length === 0) return undefined
    const attributes = attributesOf(admission)
    return mayBeAsked(attributes) ? askEach(context, attributes, hooks) : undefined
  }
}

function* askEach(context: PluginContext, attributes: Attributes, hooks: readonly Hook<MutatingWebhook>[]): Flow<'again' | undefined> {
  const { object } = attributes.admission
  const before = object === undefined ? undefined : rounds.get(object)
  const round = before ?? { asked: new Set(), wanted: new Set(), output: '' }
  const needAll = (): void => {
    for (const id of round.asked) round.wanted.add(id)
    round.asked.clear()
  }
  if (before !== undefined && writeJson(object) !== before.output) needAll()
  let isChanged = false
  for (const [index, hook] of hooks.entries()) {
    const invocation = yield* invocationOf(context, attributes, hook)
    if (invocation === undefined || (before !== undefined && !round.wanted.has(hook.id))) continue
    const shown = yield* shownTo(context, attributes, invocation.named)
    const said = yield* ask(context, attributes, invocation, shown, true)
    const place = `round_${before === undefined ? 0 : 1}_index_${index}`
    const isOther = said?.patch !== undefined && (yield* patched(context, attributes, invocation.named, shown.object, said.patch, hook))
    note(attributes, hook, place, said, isOther)
    if (isOther) {
      isChanged = true
      needAll()
    }
    if (hook.webhook.reinvocationPolicy === 'IfNeeded') round.asked.add(hook.id)
  }
  if (object !== undefined) rounds.set(object, { ...round, output: writeJson(object) })
  return isChanged && before === undefined ? 'again' : undefined
}

/** Records the outcome of the call and its patch as audit annotations. */
function note(
  { admission }: Attributes,
  { configuration, webhook: { name = '' } }: Hook,
  place: string,
  said: Judgement | undefined,
  mutated: boolean
): void {
  const { audited } = admission.call
  if (audited === undefined) return
  const key = `mutation.webhook.admission.k8s.io/${place}`
  if (said === undefined) audited.annotate(`failed-open.${key}`, name)
  audited.annotate(key, JSON.stringify({ configuration, webhook: name, mutated }))
  if (said?.patch === undefined || !audited.wants('Request')) return
  const patch = { configuration, webhook: name, patch: said.patch, patchType: 'JSONPatch' }
  audited.annotate(`patch.webhook.admission.k8s.io/${place}`, writeJson(patch))
}

/** Returns true if the object changed. */
function* patched(
  context: PluginContext,
  attributes: Attributes,
  named: Named,
  shown: ApiObject | undefined,
  patch: Json[],
  { webhook: { name = '' } }: Hook
): Flow<boolean> {
  const { object } = attributes.admission
  if (object === undefined || shown === undefined) {
    const why = `admission webhook ${JSON.stringify(name)} attempted to modify the object, which is not supported for this operation`
    throw errors.internalError(why)
  }
  const result = applyJsonPatch(shown as unknown as Json, patch)
  if (!result.ok) throw errors.internalError(result.why ?? result.error.message)
  return yield* replaced(context, attributes, named, result.value)
}

/** Replaces the request's object in place with `value`, which is in the matched version. Returns true if the object changed. */
export function* replaced(
  context: PluginContext,
  { admission, asked, subresource }: Attributes,
  { view, kind }: Named,
  value: Json
): Flow<boolean> {
  const object = admission.object as ApiObject
  const isWhole = subresource === '' || object.kind === asked.view.kind.kind
  const made = isWhole ? decoded(context, expectedOf(view.kind), value) : decodedPart(context, kind, value, object)
  if (isWhole) view.kind.defaults(made)
  const next = isWhole ? yield* shownAs(context, made, view, asked.view) : made
  if (deepEqual(next, object)) return false
  replaceMembers(object, next)
  return true
}

/** Decodes the value as if a client had sent it, which drops unknown fields. */
function decoded(context: PluginContext, expected: Expected, value: Json): ApiObject {
  try {
    return checkObject(cloneJson(value), expected, 'Ignore', context.decoders, [])
  } catch (error) {
    throw error instanceof StatusError ? errors.internalError(error.message) : error
  }
}

/** Decodes the object of a subresource. Connect options have no metadata, so none is added to them. */
function decodedPart(context: PluginContext, { group, version, kind }: Named['kind'], value: Json, before: Partial<ApiObject>): ApiObject {
  const schemaName = `io.k8s.api.${group.split('.', 1)[0] || 'core'}.${version}.${kind}`
  const { metadata, ...rest } = decoded(context, { apiVersion: apiVersionOf({ group, version }), kind, schemaName }, value)
  return (before.metadata === undefined ? rest : { ...rest, metadata }) as ApiObject
}
