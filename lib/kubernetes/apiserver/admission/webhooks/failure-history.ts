// Records in the cluster's history that a webhook could not be called, with the pod that was tried.

import type { Cause } from '../../../../runtime/actor/index.js'
import { lastChangeOf } from '../../../aspects/index.js'
import type { Webhook } from '../../../kinds/index.js'
import { historyNameOf } from '../../../object/index.js'
import type { ServerContext } from '../../context/actor-protocol.js'
import type { CacheEntry } from '../../storage/watch-cache/entry.js'

export interface FailedWebhookCall {
  readonly webhook: Webhook
  /** The webhook's configuration. */
  readonly entry: CacheEntry
  /** The name of the pod that the server connected to. */
  readonly pod: string | undefined
  readonly forMs: number
}

/** Clients retry, so failures of the same webhook and pod share one decision for this long. */
const intervalMs = 30_000
const recentMax = 100

/** The recent decisions of each revision of a configuration, by webhook and pod. */
const recentDecisions = new WeakMap<CacheEntry, Map<string, { readonly id: string; readonly atMs: number }>>()

export const configurationOf = (entry: CacheEntry): Cause => lastChangeOf(entry.object(), 'spec')

/** Returns the causes of the requests that fail or wait because of this call. */
export function recordFailedCall(ctx: ServerContext, call: FailedWebhookCall): Cause[] {
  if (!ctx.keepsHistory) return []
  const { webhook, entry, pod } = call
  const recent = recentDecisions.getOrInsertComputed(entry, () => new Map())
  const key = `${webhook.name} ${pod}`
  const known = recent.get(key)
  if (known !== undefined && ctx.nowMs - known.atMs < intervalMs) return [known.id]
  const id = ctx.recordDecision(
    historyNameOf(entry.object()),
    `could not call the webhook ${webhook.name}${describeTarget(call)}`,
    {
      causes: [configurationOf(entry), ...causesOfTarget(call)]
    }
  )
  if (recent.size >= recentMax) recent.clear()
  recent.set(key, { id, atMs: ctx.nowMs })
  return [id]
}

function describeTarget({ webhook, pod }: FailedWebhookCall): string {
  const service = webhook.clientConfig?.service
  if (service === undefined) return ' at its URL'
  return pod === undefined ? ` through Service ${service.name}` : ` in pod ${pod}`
}

function causesOfTarget({ webhook, pod, forMs }: FailedWebhookCall): Cause[] {
  const service = webhook.clientConfig?.service
  if (service === undefined) return []
  const nameOf = (kind: string, name = ''): string =>
    historyNameOf({ apiVersion: 'v1', kind, metadata: { namespace: service.namespace ?? '', name } })
  return [{ type: 'service', object: nameOf('Service', service.name), pod: pod && nameOf('Pod', pod), forMs }]
}
