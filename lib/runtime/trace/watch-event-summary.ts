// Formats and parses one-line summaries of Kubernetes watch events, such as `revision 43: MODIFIED Pod default/web-1`.

const bytesMax = 64 << 10 // A larger chunk, such as the initial state of a watch, is not parsed. Only its size is shown.
const eventsMax = 3 // How many events of one message are described.

interface WatchEvent {
  readonly type: string
  readonly object: {
    readonly kind?: string
    readonly reason?: string
    readonly metadata?: { readonly name?: string; readonly namespace?: string; readonly resourceVersion?: string }
  }
}

/** Returns undefined unless the body is a chunk of a Kubernetes watch, sent either between actors or over HTTP. */
export function summarizeWatchEvents(body: unknown): string | undefined {
  const chunks = Array.isArray(body) ? body : [(body as { readonly bytes?: unknown } | null | undefined)?.bytes]
  if (chunks.length === 0 || !chunks.every(isEventChunk)) return undefined
  const events = chunks.flatMap(parseEvents)
  const last = events.at(-1)
  if (last === undefined) return undefined
  const summaries = events.slice(0, eventsMax).map(({ type, object: { kind = '', reason, metadata = {} } }) => {
    const name = [metadata.namespace, metadata.name].filter(Boolean).join('/')
    return [type, kind, name || reason].filter(Boolean).join(' ')
  })
  const more = events.length > eventsMax ? `; and ${events.length - eventsMax} more` : ''
  return `revision ${last.object.metadata?.resourceVersion ?? 0}: ${summaries.join('; ')}${more}`
}

export interface WatchEventSummary {
  /** The watcher has received all events up to this revision. */
  readonly revision: number
  /** The object kind in the first event, such as `Pod`. */
  readonly kind: string
}

const summaryPattern = /^revision (\d+): [A-Z]+ (\S*)/

/** Parses the output of `summarizeWatchEvents`. Returns undefined for any other text. */
export function parseWatchEventSummary(text: string): WatchEventSummary | undefined {
  const [, revision, kind = ''] = summaryPattern.exec(text) ?? []
  return revision === undefined ? undefined : { revision: Number(revision), kind }
}

const eventPrefix = '{"type":'
const isEventChunk = (value: unknown): value is Uint8Array =>
  value instanceof Uint8Array && value.length <= bytesMax && [...eventPrefix].every((letter, at) => value[at] === letter.charCodeAt(0))

const decoder = new TextDecoder()
/** Parsed events are cached because many watchers receive the same bytes. */
const eventsByChunk = new WeakMap<Uint8Array, readonly WatchEvent[]>()

function parseEvents(bytes: Uint8Array): readonly WatchEvent[] {
  let events = eventsByChunk.get(bytes)
  if (events === undefined) {
    events = decoder
      .decode(bytes)
      .split('\n')
      .flatMap(line => parseEvent(line) ?? [])
    eventsByChunk.set(bytes, events)
  }
  return events
}

function parseEvent(line: string): WatchEvent | undefined {
  if (line === '') return undefined
  try {
    const event = JSON.parse(line) as WatchEvent | null
    return typeof event?.type === 'string' && typeof event.object === 'object' && event.object !== null ? event : undefined
  } catch {
    return undefined // A log line can start with the same prefix as a watch event.
  }
}
