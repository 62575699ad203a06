// Formats and parses one-line summaries of Kubernetes watch events, such as `revision 43: MODIFIED Pod default/web-1`.

const bytesMax = 64 << 10 // A larger chunk is the initial state of a watch. It is not parsed, and only its size is shown.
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
export function eventText(body: unknown): string | undefined {
  const pieces = Array.isArray(body) ? body : [(body as { readonly bytes?: unknown } | null | undefined)?.bytes]
  if (pieces.length === 0 || !pieces.every(isLines)) return undefined
  const events = pieces.flatMap(eventsIn)
  const last = events.at(-1)
  if (last === undefined) return undefined
  const said = events.slice(0, eventsMax).map(({ type, object: { kind = '', reason, metadata = {} } }) => {
    const name = [metadata.namespace, metadata.name].filter(Boolean).join('/')
    return [type, kind, name || reason].filter(Boolean).join(' ')
  })
  const more = events.length > eventsMax ? `; and ${events.length - eventsMax} more` : ''
  return `revision ${last.object.metadata?.resourceVersion ?? 0}: ${said.join('; ')}${more}`
}

export interface ToldEvents {
  /** The watcher has received all events up to this revision. */
  readonly revision: number
  /** The object kind in the first event, such as `Pod`. */
  readonly kind: string
}

const words = /^revision (\d+): [A-Z]+ (\S*)/

/** Parses the output of `eventText`. Returns undefined for any other text. */
export function readEventText(text: string): ToldEvents | undefined {
  const [, revision, kind = ''] = words.exec(text) ?? []
  return revision === undefined ? undefined : { revision: Number(revision), kind }
}

const start = '{"type":'
const isLines = (value: unknown): value is Uint8Array =>
  value instanceof Uint8Array && value.length <= bytesMax && [...start].every((letter, at) => value[at] === letter.charCodeAt(0))

const decoder = new TextDecoder()
const known = new WeakMap<Uint8Array, readonly WatchEvent[]>() // Parsed events are cached because many watchers receive the same bytes.

function eventsIn(bytes: Uint8Array): readonly WatchEvent[] {
  let events = known.get(bytes)
  if (events === undefined) {
    events = decoder
      .decode(bytes)
      .split('\n')
      .flatMap(line => eventIn(line) ?? [])
    known.set(bytes, events)
  }
  return events
}

function eventIn(line: string): WatchEvent | undefined {
  if (line === '') return undefined
  try {
    const event = JSON.parse(line) as WatchEvent | null
    return typeof event?.type === 'string' && typeof event.object === 'object' && event.object !== null ? event : undefined
  } catch {
    return undefined // A log line can start with the same prefix as a watch event.
  }
}
