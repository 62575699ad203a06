// Formats and parses one-line summaries of Kubernetes watch events, such as `revision 43: MODIFIED Pod default/web-1`.
//
// Some chunks do not reveal the watched kind: Tables, bare metadata, protobuf and very large ones. Over HTTP, their
// summary names a stream instead, as in `revision 43 for stream 7: MODIFIED Table`.

// A larger chunk, such as the initial state of a watch, is not parsed. Only its size is shown.
const bytesMax = 64 << 10
const eventsMax = 3 // How many events of one message are described.
/** Clients can ask for these kinds instead of the kind that they watch. */
const wrapperKinds = ['Table', 'PartialObjectMetadata']

interface WatchEvent {
  readonly type: string
  readonly object: {
    readonly kind?: string
    readonly reason?: string
    readonly metadata?: { readonly name?: string; readonly namespace?: string; readonly resourceVersion?: string }
  }
}

/** The body of a `write` to an HTTP port. */
interface HttpWrite {
  readonly ids?: readonly number[]
  readonly bytes?: unknown
  readonly revision?: number
}

/**
 * Returns undefined unless the body is a chunk of a Kubernetes watch, sent either between actors or over HTTP, or has
 * changes that a shared informer passes on.
 */
export function summarizeWatchEvents(body: unknown): string | undefined {
  const write = (body ?? {}) as HttpWrite
  const chunks = Array.isArray(body) ? body : [write.bytes]
  const events = chunks.every(isEventChunk) ? chunks.flatMap(parseEvents) : chunks.filter(isSharedChange)
  const last = events.at(-1)
  if (last === undefined) return summarizeUnparsedWrite(write)
  const summaries = events.slice(0, eventsMax).map(({ type, object: { kind = '', reason, metadata = {} } }) => {
    const name = [metadata.namespace, metadata.name].filter(Boolean).join('/')
    return [type.toUpperCase(), kind, name || reason].filter(Boolean).join(' ')
  })
  const more = events.length > eventsMax ? `; and ${events.length - eventsMax} more` : ''
  const isWrapped = write.ids !== undefined && events.some(({ object }) => wrapperKinds.includes(object.kind ?? ''))
  const stream = isWrapped ? ` for stream ${write.ids?.[0]}` : ''
  return `revision ${last.object.metadata?.resourceVersion ?? 0}${stream}: ${summaries.join('; ')}${more}`
}

function summarizeUnparsedWrite({ ids, bytes, revision }: HttpWrite): string | undefined {
  if (revision === undefined || !Array.isArray(ids) || !(bytes instanceof Uint8Array)) return undefined
  return `revision ${revision} for stream ${ids[0]}: ${bytes.length} bytes`
}

export interface WatchEventSummary {
  /** The watcher has received all events up to this revision. */
  readonly revision: number
  /** The object kind in the first event, such as `Pod`. It is empty if the events were not parsed. */
  readonly kind: string
  /** The ID of one HTTP stream that received the events. It is present only if `kind` is not the watched kind. */
  readonly httpStream?: number
}

const summaryPattern = /^revision (\d+)(?: for stream (\d+))?: (?:[A-Z]+ (\S*)|\d+ bytes)/

/** Parses the output of `summarizeWatchEvents`. Returns undefined for any other text. */
export function parseWatchEventSummary(text: string): WatchEventSummary | undefined {
  const [, revision, httpStream, kind = ''] = summaryPattern.exec(text) ?? []
  if (revision === undefined) return undefined
  return { revision: Number(revision), kind, ...(httpStream !== undefined && { httpStream: Number(httpStream) }) }
}

const eventPrefix = '{"type":'
const isEventChunk = (value: unknown): value is Uint8Array =>
  value instanceof Uint8Array &&
  value.length <= bytesMax &&
  [...eventPrefix].every((letter, at) => value[at] === letter.charCodeAt(0))

function isSharedChange(value: unknown): value is WatchEvent {
  const { type, object } = (value ?? {}) as Partial<WatchEvent>
  return (type === 'put' || type === 'delete') && object?.metadata?.resourceVersion !== undefined
}

const decoder = new TextDecoder()
/** Parsed events are cached because many watchers receive the same bytes. */
const eventsByChunk = new WeakMap<Uint8Array, readonly WatchEvent[]>()

function parseEvents(bytes: Uint8Array): readonly WatchEvent[] {
  return eventsByChunk.getOrInsertComputed(bytes, () =>
    decoder
      .decode(bytes)
      .split('\n')
      .flatMap(line => parseEvent(line) ?? [])
  )
}

function parseEvent(line: string): WatchEvent | undefined {
  if (line === '') return undefined
  try {
    const event = JSON.parse(line) as WatchEvent | null
    return typeof event?.type === 'string' && typeof event.object === 'object' && event.object !== null
      ? event
      : undefined
  } catch {
    return undefined // A log line can start with the same prefix as a watch event.
  }
}
