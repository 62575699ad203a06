// The ValidatingAdmissionWebhook plugin calls all matching webhooks concurrently. A single denial rejects the request.

import type { Flow } from '../../../../runtime/actor/index.js'
import { validatingWebhookConfigurationKind } from '../../../kinds/index.js'
import { type Attributes, attributesOf } from '../attributes.js'
import type { Plugin, PluginContext } from '../plugin.js'
import { ask, hooksOf, type Invocation, invocationOf, mayBeAsked, shownTo } from './calling.js'

export const validatingWebhooks: Plugin = {
  name: 'ValidatingAdmissionWebhook',
  handles: [{ operations: ['CREATE', 'UPDATE', 'DELETE', 'CONNECT'], resources: ['**'] }],
  validate(context, admission) {
    const hooks = hooksOf(context, validatingWebhookConfigurationKind)
    if (hooks.length === 0) return undefined
    const attributes = attributesOf(admission)
    return mayBeAsked(attributes) ? askAll(context, attributes, hooks) : undefined
  }
}

function* askAll(context: PluginContext, attributes: Attributes, hooks: ReturnType<typeof hooksOf>): Flow<void> {
  const invocations: Invocation[] = []
  for (const hook of hooks) {
    const invocation = yield* invocationOf(context, attributes, hook)
    if (invocation !== undefined) invocations.push(invocation)
  }
  const { audited } = attributes.admission.call
  if (invocations.length === 0) return
  const refusals: unknown[] = []
  const asking = function* (invocation: Invocation): Flow<void> {
    try {
      const said = yield* ask(context, attributes, invocation, yield* shownTo(context, attributes, invocation.named), false)
      const key = `failed-open.validating.webhook.admission.k8s.io/round_0_index_${hooks.indexOf(invocation.hook)}`
      if (said === undefined) audited?.annotate(key, invocation.hook.webhook.name ?? '')
    } catch (error) {
      refusals.push(error)
    }
  }
  yield* context.joins.all(invocations.map(asking))
  if (refusals.length > 0) throw refusals[0]
}
