// Defines the MutatingWebhookConfiguration kind, which registers webhooks that may change an object before it is
// stored.

import { names } from '../../names/index.js'
import { defineKind } from '../define-kind.js'
import type { Kind } from '../kind.js'
import { type Webhook, type WebhookConfiguration, webhookConfiguration } from './webhooks.js'

export interface MutatingWebhook extends Webhook {
  reinvocationPolicy?: string // IfNeeded, Never
}

const reinvocationPolicies = ['IfNeeded', 'Never']

export const mutatingWebhookConfigurationKind: Kind<WebhookConfiguration<MutatingWebhook>> = defineKind<
  WebhookConfiguration<MutatingWebhook>
>({
  ...names.mutatingWebhookConfigurations,
  allowsUnqualifiedFinalizers: true,
  ...webhookConfiguration<MutatingWebhook>({
    defaults: webhook => {
      webhook.reinvocationPolicy ??= 'Never'
    },
    check: (validator, webhook) =>
      validator.oneOfIfSet('reinvocationPolicy', webhook.reinvocationPolicy, reinvocationPolicies)
  })
})
