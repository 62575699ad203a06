// Records the requests that the audit policy selects, to a file, a webhook or both, as the flags specify.
//
// Requests only wait for the audit log in the blocking modes (see `event-queue.ts`).

import type { HttpRequest } from '../../../io/http/index.js'
import type { Flow } from '../../../runtime/actor/index.js'
import { attributesOf } from '../authorization/authorizer.js'
import type { ServerContext } from '../context/actor-protocol.js'
import type { IncomingRequest } from '../request/incoming-request.js'
import { parseTarget } from '../request/request-info.js'
import { makeUid } from '../resources/uid.js'
import { AuditedRequest, type AuditSink } from './audited-request.js'
import { type AuditEvent, AuditEventQueue } from './event-queue.js'
import { type AuditLogSettings, createLogBackend } from './log-backend.js'
import { type AuditPolicy, evaluateAuditPolicy } from './policy.js'
import { type AuditWebhookSettings, createWebhookBackend } from './webhook-backend.js'

export interface AuditSettings {
  readonly policy: AuditPolicy
  readonly log?: AuditLogSettings | undefined
  readonly webhook?: AuditWebhookSettings | undefined
}

export class AuditLog implements AuditSink {
  readonly #ctx: ServerContext
  readonly #policy: AuditPolicy
  readonly queues: readonly AuditEventQueue[]

  constructor(ctx: ServerContext, { policy, log, webhook }: AuditSettings) {
    this.#ctx = ctx
    this.#policy = policy
    this.queues = [
      ...(log === undefined ? [] : [new AuditEventQueue(ctx, log.delivery, createLogBackend(ctx, log))]),
      ...(webhook === undefined ? [] : [new AuditEventQueue(ctx, webhook.delivery, createWebhookBackend(ctx, webhook))])
    ]
  }

  get nowMs(): number {
    return this.#ctx.clusterMs
  }

  /**
   * Starts auditing a request, or returns undefined if its path is invalid or its audit level is None. `request` is
   * only set for HTTP requests.
   */
  receive(
    { method, url, user, headers, agent: component }: IncomingRequest,
    request: HttpRequest | undefined
  ): AuditedRequest | undefined {
    let target: ReturnType<typeof parseTarget>
    try {
      target = parseTarget(method, url)
    } catch {
      return undefined // The path is invalid, so the request will be rejected.
    }
    const attributes = attributesOf(method, target)
    const decision = evaluateAuditPolicy(this.#policy, user, attributes)
    if (decision.level === 'None') return undefined
    const version = target.resource?.version ?? ''
    const {
      'user-agent': client = '',
      'audit-id': id = '',
      'x-forwarded-for': forwarded = '',
      'x-real-ip': real = ''
    } = headers
    const forwardedAddresses = [...forwarded.split(','), real]
      .map(address => address.trim())
      .filter(address => address !== '')
    const addresses = [...new Set([...forwardedAddresses, request?.remoteAddress ?? '127.0.0.1'])]
    const agent = request === undefined ? component : client
    return new AuditedRequest(this, decision, {
      id: id || makeUid(this.#ctx),
      uri: url,
      attributes,
      version,
      addresses,
      agent,
      user
    })
  }

  write(event: AuditEvent): void {
    for (const queue of this.queues) queue.add(event)
  }

  /**
   * In the blocking modes, waits until the queued events are written. Returns false if events were lost and the mode
   * requires the request to fail.
   */
  *waitForDelivery(): Flow<boolean> {
    let mayProceed = true
    for (const queue of this.queues) mayProceed = (yield* queue.waitForDelivery()) && mayProceed
    return mayProceed
  }
}
