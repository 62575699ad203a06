// Defines the ValidatingWebhookConfiguration kind, which registers webhooks that accept or reject requests.

import { names } from '../../names/index.js'
import { defineKind } from '../define-kind.js'
import type { Kind } from '../kind.js'
import { type Webhook, type WebhookConfiguration, webhookConfiguration } from './webhooks.js'

export const validatingWebhookConfigurationKind: Kind<WebhookConfiguration<Webhook>> = defineKind<
  WebhookConfiguration<Webhook>
>({
  ...names.validatingWebhookConfigurations,
  allowsUnqualifiedFinalizers: true,
  ...webhookConfiguration<Webhook>()
})
