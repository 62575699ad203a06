// Writes the chains of causes as an `ExportTraceServiceRequest`, in the JSON encoding of the OTLP specification. There,
// IDs are hexadecimal, enums are numbers, and 64-bit integers are strings.
//
// Each step is a span of its author's service. Its first cause is its parent, and its other causes are links. A step
// without causes begins a trace. A step takes no time, so its span lasts until the last of its effects.

import { sha256 } from '../../../runtime/std/index.js'
import type { HistoryRecord } from '../../../runtime/trace/index.js'
import { tierOf } from '../cluster/index.js'
import { buildCauseGraph, type ChainRecord, type ComponentState, type GraphStep, History } from '../why/index.js'

export interface OtlpExport {
  readonly json: string
  readonly traces: number
  readonly spans: number
}

interface Span {
  readonly step: GraphStep
  readonly parent: Span | undefined
  readonly traceId: string
  readonly spanId: string
  readonly startUs: number
  endUs: number
  /** The time of the last effect on the cluster's clock. */
  endClusterMs: number
}

const traceIdLength = 32
const spanIdLength = 16
const internalKind = 1

/**
 * `beganMs` is the time at which the trace began, in milliseconds since 1970. Saving a cluster again gives the same
 * IDs.
 */
export function formatOtlp(
  records: readonly HistoryRecord[],
  components: readonly ComponentState[],
  beganMs: number
): OtlpExport {
  const graph = buildCauseGraph(new History(records), components, ({ entry }) => tierOf(entry) !== 'routine')
  const spans = buildSpans(graph, beganMs)
  const byAuthor = new Map<string, object[]>()
  for (const span of spans.values()) byAuthor.getOrInsert(span.step.author, []).push(encodeSpan(span, spans, beganMs))
  const resourceSpans = [...byAuthor].map(([author, encoded]) => ({
    resource: { attributes: encodeAttributes({ 'service.name': author }) },
    scopeSpans: [{ scope: { name: 'kabuki' }, spans: encoded }]
  }))
  const roots = [...spans.values()].filter(({ parent }) => parent === undefined)
  return { json: `${JSON.stringify({ resourceSpans })}\n`, traces: roots.length, spans: spans.size }
}

/** Returns the spans with each parent before its children. A chain can be too long for recursion. */
function buildSpans(graph: ReadonlyMap<ChainRecord, GraphStep>, beganMs: number): Map<ChainRecord, Span> {
  const spans = new Map<ChainRecord, Span>()
  for (const last of graph.keys()) {
    const missing = new Set<ChainRecord>()
    let record: ChainRecord | undefined = last
    for (; record !== undefined && !spans.has(record) && !missing.has(record); record = graph.get(record)?.causes[0])
      missing.add(record)
    let parent = record && spans.get(record)
    for (const next of [...missing].reverse()) {
      parent = newSpan(graph.get(next) as GraphStep, parent, beganMs)
      spans.set(next, parent)
    }
  }
  for (const { parent, endUs, endClusterMs } of [...spans.values()].reverse()) {
    if (parent === undefined) continue
    parent.endUs = Math.max(parent.endUs, endUs)
    parent.endClusterMs = Math.max(parent.endClusterMs, endClusterMs)
  }
  return spans
}

function newSpan(step: GraphStep, parent: Span | undefined, beganMs: number): Span {
  const { atUs, clusterMs, entry } = step.record
  const hash = sha256(`${beganMs} ${atUs} ${entry.type === 'write' ? entry.revision : entry.id}`).toHex()
  // An API server may record a write just after another one has recorded its effect.
  const startUs = Math.max(atUs, parent?.startUs ?? 0)
  const traceId = parent?.traceId ?? hash.slice(0, traceIdLength)
  return { step, parent, traceId, spanId: hash.slice(-spanIdLength), startUs, endUs: startUs, endClusterMs: clusterMs }
}

function encodeSpan(span: Span, spans: ReadonlyMap<ChainRecord, Span>, beganMs: number): object {
  const { step, parent, traceId, spanId, startUs, endUs, endClusterMs } = span
  const clusterDurationMs = Math.round(endClusterMs - step.record.clusterMs)
  const toUnixNano = (us: number): string => `${Math.round(beganMs * 1000 + us)}000`
  const linked = step.causes.slice(1).flatMap(cause => spans.get(cause) ?? [])
  return {
    traceId,
    spanId,
    ...(parent !== undefined && { parentSpanId: parent.spanId }),
    name: nameOf(step),
    kind: internalKind,
    startTimeUnixNano: toUnixNano(startUs),
    endTimeUnixNano: toUnixNano(endUs),
    attributes: encodeAttributes({ ...attributesOf(step), 'kabuki.cluster_duration_ms': clusterDurationMs }),
    links: linked.map(cause => ({ traceId: cause.traceId, spanId: cause.spanId }))
  }
}

/** Viewers show the service in front of a span's name, so the name is the rest of the sentence. */
function nameOf({ text, author }: GraphStep): string {
  const rest = text.startsWith(`${author} `) ? text.slice(author.length + 1) : text
  return rest.replace(/\.$/, '')
}

type Attributes = Readonly<Record<string, string | number | true | undefined>>

function attributesOf({ record, gap }: GraphStep): Attributes {
  const { entry, clusterMs } = record
  const common = { 'kabuki.type': entry.type, 'kabuki.cluster_time_ms': clusterMs, 'kabuki.gap': gap }
  if (entry.type === 'fault') return { ...common, 'kabuki.fault': entry.id }
  return {
    ...common,
    'kabuki.object': entry.object,
    'kabuki.revision': entry.type === 'write' ? entry.revision : undefined,
    'kabuki.actor': entry.type === 'write' ? entry.from : record.address,
    'kabuki.reason': entry.why?.reason,
    'kabuki.batch': entry.why?.isBatch
  }
}

function encodeAttributes(attributes: Attributes): object[] {
  return Object.entries(attributes).flatMap(([key, value]) =>
    value === undefined ? [] : [{ key, value: encodeValue(value) }]
  )
}

function encodeValue(value: string | number | true): object {
  if (typeof value === 'string') return { stringValue: value }
  return typeof value === 'number' ? { intValue: String(value) } : { boolValue: value }
}
