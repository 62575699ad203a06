// Posts batches of audit events to the server of `--audit-webhook-config-file` (apiserver, plugin/pkg/audit/webhook).

import { type Flow, sleep } from '../../../runtime/actor/index.js'
import { writeJson } from '../../object/index.js'
import type { ServerContext } from '../context/actor-protocol.js'
import { type ConfiguredServer, postToConfiguredServer } from '../remote/kubeconfig-webhook-client.js'
import type { AuditBackend, AuditDeliveryOptions } from './event-queue.js'

export interface AuditWebhookSettings {
  readonly server: ConfiguredServer
  /** The delay after the first failure. Each further delay is 1.5 times as long. */
  readonly retryMs: number
  readonly delivery: AuditDeliveryOptions
}

const triesMax = 5
const backoffFactor = 1.5
const deliveriesMax = 16
const eventListPrefix = '{"kind":"EventList","apiVersion":"audit.k8s.io/v1","metadata":{},"items":['

export const createWebhookBackend = (ctx: ServerContext, { server, retryMs }: AuditWebhookSettings): AuditBackend => ({
  plugin: 'webhook',
  deliveriesMax,
  lineOf: event => writeJson(event),
  *deliver(lines): Flow<string | undefined> {
    const body = `${eventListPrefix}${lines.join(',')}]}`
    for (let tries = 1; ; tries++) {
      const response = yield* postToConfiguredServer(ctx, server, body)
      if (typeof response !== 'string' && response.status >= 200 && response.status < 300) return undefined
      if (tries === triesMax) return typeof response === 'string' ? response : `the webhook answered ${response.status}`
      yield* sleep('monotonic', retryMs * backoffFactor ** (tries - 1))
    }
  }
})
