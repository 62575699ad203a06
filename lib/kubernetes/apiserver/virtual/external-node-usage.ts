// Scrapes the resource usage of external nodes, whose kubelets are not actors of this process.
//
// It reads /stats/summary, which reports CPU usage as a rate. /metrics/resource has only counters, which are updated
// every 10 to 15 s, so no rate would be available for that long after the first request.
//
// A scrape takes at most `scrapeTimeoutMs`, however the kubelets behave. A kubelet's data is used only for its own
// node.

import { socketsPort } from '../../../io/sockets/index.js'
import { ask, type Flow, type ParallelFlows } from '../../../runtime/actor/index.js'
import { decodeUtf8 } from '../../../runtime/std/index.js'
import type { ResourceUsage } from '../../client/index.js'
import { type Node, nodeKind } from '../../kinds/index.js'
import { findCondition, parseTime, StatusError } from '../../object/index.js'
import type { EgressContext } from '../remote/https-client.js'
import { cachedEntry, memoizePerEntry } from '../storage/cache-lookup.js'
import { isExternalNode, kubeletRouteOf } from '../subresources/kubelet-connection.js'

export interface ScrapeContext extends EgressContext {
  readonly joins: ParallelFlows
}

export type UsageAmounts = Pick<ResourceUsage, 'cpuCores' | 'memoryBytes'>

/** The fields of a `NodeUsage` that the metrics API needs. */
export interface UsageSample extends UsageAmounts {
  readonly atMs: number
  readonly windowMs: number
  readonly pods: readonly {
    readonly uid: string
    readonly atMs?: number
    readonly windowMs?: number
    readonly containers: readonly (UsageAmounts & { readonly name: string })[]
  }[]
}

const scrapeTimeoutMs = 3_000
const scrapesMax = 128 // The limit on concurrent scrapes per request.
const summaryBytesMax = 4 << 20
/**
 * How long a scrape result is cached. Autoscalers send requests in quick succession, and a kubelet does not measure
 * more often than this. Failures are cached too, so that only the first request waits for an unresponsive node.
 */
const cacheTtlMs = 5_000
const windowMs = 10_000 // cAdvisor's housekeeping interval.

const lastScrape = memoizePerEntry((): { untilMs: number; usage?: UsageSample | undefined } => ({ untilMs: 0 }))

/** Returns an entry for each external node in `names`. The value is undefined if the node did not respond. */
export function* scrapeExternalNodes(
  context: ScrapeContext,
  names: Iterable<string>
): Flow<Map<string, UsageSample | undefined>> {
  const usages = new Map<string, UsageSample | undefined>()
  for (const name of names) if (isExternalNode(context, name)) usages.set(name, undefined)
  const remaining = [...usages.keys()]
  const untilMs = context.ctx.nowMs + scrapeTimeoutMs
  function* worker(): Flow<void> {
    for (let name = remaining.pop(); name !== undefined; name = remaining.pop())
      usages.set(name, yield* usageOf(context, name, untilMs))
  }
  yield* context.joins.all(remaining.slice(0, scrapesMax).map(worker))
  return usages
}

function* usageOf(context: ScrapeContext, name: string, untilMs: number): Flow<UsageSample | undefined> {
  const { ctx } = context
  const entry = cachedEntry(context, nodeKind, name)
  if (entry === undefined || findCondition((entry.object() as Node).status?.conditions, 'Ready')?.status === 'Unknown')
    return undefined
  const last = lastScrape(entry)
  if (last.untilMs > ctx.nowMs) return last.usage
  const timeoutMs = untilMs - ctx.nowMs
  if (timeoutMs <= 0) return undefined
  last.usage = yield* scrape(context, name, timeoutMs)
  last.untilMs = ctx.nowMs + cacheTtlMs
  return last.usage
}

function* scrape(context: ScrapeContext, name: string, timeoutMs: number): Flow<UsageSample | undefined> {
  const request = {
    method: 'GET',
    path: '/stats/summary?only_cpu_and_memory=true',
    headers: {},
    timeoutMs,
    bodyBytesMax: summaryBytesMax
  }
  try {
    const fetched = yield* ask(context.ctx.port(socketsPort), timeoutMs, 'fetch', {
      ...kubeletRouteOf(context, name),
      ...request
    })
    return fetched.ok && fetched.value.status === 200 ? parseSummary(decodeUtf8(fetched.value.body)) : undefined
  } catch (error) {
    if (error instanceof StatusError) return undefined
    throw error
  }
}

// The following types are a subset of the kubelet's Summary API (apis/stats/v1alpha1).

interface Stats {
  readonly name?: string
  readonly cpu?: { readonly time?: string; readonly usageNanoCores?: number }
  readonly memory?: { readonly workingSetBytes?: number }
}

interface Summary {
  readonly node: Stats
  readonly pods?: readonly { readonly podRef: { readonly uid: string }; readonly containers?: readonly Stats[] }[]
}

/**
 * Returns undefined if the text is not a valid summary. As in metrics-server, a pod is omitted until all its containers
 * have been measured.
 */
function parseSummary(text: string): UsageSample | undefined {
  try {
    const { node, pods } = JSON.parse(text) as Summary
    const [amounts, atMs] = [amountsOf(node), parseTime(node.cpu?.time ?? '')]
    if (amounts === undefined || atMs === undefined) return undefined
    const measured = (pods ?? []).flatMap(({ podRef, containers: containerStats }) => {
      const containers = (containerStats ?? []).flatMap(container => {
        const containerUsage = amountsOf(container)
        return containerUsage === undefined ? [] : { name: String(container.name), ...containerUsage }
      })
      return containers.length > 0 && containers.length === containerStats?.length
        ? { uid: podRef.uid, containers }
        : []
    })
    return { ...amounts, atMs, windowMs, pods: measured }
  } catch {
    return undefined // An external kubelet can return malformed data.
  }
}

const isAmount = (value: unknown): value is number => Number.isSafeInteger(value) && (value as number) >= 0

function amountsOf({ cpu, memory }: Stats): UsageAmounts | undefined {
  const [nanoCores, memoryBytes] = [cpu?.usageNanoCores, memory?.workingSetBytes]
  return isAmount(nanoCores) && isAmount(memoryBytes) ? { cpuCores: nanoCores / 1e9, memoryBytes } : undefined
}
