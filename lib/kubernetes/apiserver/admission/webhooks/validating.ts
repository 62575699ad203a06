// The ValidatingAdmissionWebhook plugin calls all matching webhooks concurrently. A single denial rejects the request.

import type { Flow } from '../../../../runtime/actor/index.js'
import { validatingWebhookConfigurationKind } from '../../../kinds/index.js'
import { type AdmissionAttributes, attributesOf } from '../attributes.js'
import type { AdmissionPlugin, PluginContext } from '../plugin.js'
import {
  convertObjects,
  hooksOf,
  invocationOf,
  invokeWebhook,
  isSubjectToWebhooks,
  type WebhookInvocation
} from './invocation.js'

export const validatingWebhooks: AdmissionPlugin = {
  name: 'ValidatingAdmissionWebhook',
  handles: [{ operations: ['CREATE', 'UPDATE', 'DELETE', 'CONNECT'], resources: ['**'] }],
  validate(context, admission) {
    const hooks = hooksOf(context, validatingWebhookConfigurationKind)
    if (hooks.length === 0) return undefined
    const attributes = attributesOf(admission)
    return isSubjectToWebhooks(attributes) ? invokeConcurrently(context, attributes, hooks) : undefined
  }
}

function* invokeConcurrently(
  context: PluginContext,
  attributes: AdmissionAttributes,
  hooks: ReturnType<typeof hooksOf>
): Flow<void> {
  const invocations: WebhookInvocation[] = []
  for (const hook of hooks) {
    const invocation = yield* invocationOf(context, attributes, hook)
    if (invocation !== undefined) invocations.push(invocation)
  }
  const { auditRecord } = attributes.admission.call
  if (invocations.length === 0) return
  const rejections: unknown[] = []
  const invoke = function* (invocation: WebhookInvocation): Flow<void> {
    try {
      const response = yield* invokeWebhook(
        context,
        attributes,
        invocation,
        yield* convertObjects(context, attributes, invocation.identity),
        false
      )
      const key = `failed-open.validating.webhook.admission.k8s.io/round_0_index_${hooks.indexOf(invocation.hook)}`
      if (response === undefined) auditRecord?.annotate(key, invocation.hook.webhook.name ?? '')
    } catch (error) {
      rejections.push(error)
    }
  }
  yield* context.joins.all(invocations.map(invoke))
  if (rejections.length > 0) throw rejections[0]
}
