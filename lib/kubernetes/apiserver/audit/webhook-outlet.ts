// Posts batches of audit events to the server of `--audit-webhook-config-file` (apiserver, plugin/pkg/audit/webhook).

import { type Flow, sleep } from '../../../runtime/actor/index.js'
import { writeJson } from '../../object/index.js'
import type { ServerContext } from '../context/context.js'
import { type ConfiguredServer, postConfigured } from '../remote/configured.js'
import type { Delivery, Outlet } from './event-queue.js'

export interface WebhookSettings {
  readonly server: ConfiguredServer
  /** The delay after the first failure. Each further delay is 1.5 times as long. */
  readonly retryMs: number
  readonly delivery: Delivery
}

const triesMax = 5
const growth = 1.5
const deliveriesMax = 16
const head = '{"kind":"EventList","apiVersion":"audit.k8s.io/v1","metadata":{},"items":['

export const webhookOutlet = (ctx: ServerContext, { server, retryMs }: WebhookSettings): Outlet => ({
  plugin: 'webhook',
  deliveriesMax,
  lineOf: event => writeJson(event),
  *deliver(lines): Flow<string | undefined> {
    const body = `${head}${lines.join(',')}]}`
    for (let tries = 1; ; tries++) {
      const said = yield* postConfigured(ctx, server, body)
      if (typeof said !== 'string' && said.status >= 200 && said.status < 300) return undefined
      if (tries === triesMax) return typeof said === 'string' ? said : `the webhook answered ${said.status}`
      yield* sleep('real', retryMs * growth ** (tries - 1))
    }
  }
})
