// Decodes a history of the Kubernetes API from JSON lines, one line at a time.

import type {
  ApiChange,
  ApiEvent,
  ApiHistory,
  ApiOperation,
  ApiOutcome,
  ApiSelector,
  ApiState,
  ApiVerb,
  ApiWatch,
  ApiWatchSession
} from '../api/history.js'
import type { FieldReader } from './field-reader.js'

const verbs: readonly ApiVerb[] = ['get', 'list', 'create', 'update', 'patch', 'delete']
/**
 * The kinds of response that each verb can have. A patch can return `gone`, because removing the last finalizer of a
 * terminating object deletes it.
 */
const responseKindsByVerb: Readonly<Record<ApiVerb, readonly Exclude<ApiOutcome['kind'], 'failed'>[]>> = {
  get: ['object'],
  list: ['list'],
  create: ['object'],
  update: ['object'],
  patch: ['object', 'gone'],
  delete: ['object', 'gone', 'marked']
}
const noLabels: Readonly<Record<string, string>> = {}

export class ApiHistoryDecoder {
  readonly #operations = new Map<number, ApiOperation>()
  readonly #sessions = new Map<number, ApiWatchSession>()
  readonly #watches = new Map<number, ApiWatch>()
  readonly #changes: ApiChange[] = []
  readonly #writtenPrefixes: readonly string[]
  readonly #managedPrefixes: readonly string[]
  readonly #storedResources: ReadonlySet<string> | undefined

  constructor(header: FieldReader) {
    this.#writtenPrefixes = header.has('written') ? header.strings('written') : []
    this.#managedPrefixes = header.has('lived') ? header.strings('lived') : []
    this.#storedResources = header.has('stored') ? new Set(header.strings('stored')) : undefined
  }

  decodeLine(line: FieldReader): void {
    const op = line.oneOf('op', [...verbs, 'session', 'watch', 'event', 'ended', 'stored'])
    switch (op) {
      case 'session':
        return this.#decodeSession(line)
      case 'watch':
        return this.#decodeWatchStart(line)
      case 'event':
        this.#findOpenWatch(line).events.push(decodeEvent(line))
        return
      case 'ended':
        this.#findOpenWatch(line).ended = line.optionalString('reason') ?? 'closed'
        return
      case 'stored':
        return this.#decodeChange(line)
      default:
        this.#decodeOperation(line, op)
    }
  }

  finish(): ApiHistory {
    const store =
      this.#storedResources === undefined ? undefined : { resources: this.#storedResources, changes: this.#changes }
    const operations = [...this.#operations.values()]
    return {
      operations,
      sessions: [...this.#sessions.values()],
      written: this.#writtenPrefixes,
      lived: this.#managedPrefixes,
      store
    }
  }

  #decodeOperation(line: FieldReader, verb: ApiVerb): void {
    const id = line.number('id')
    if (this.#operations.has(id)) line.reject('id', 'a unique number for each operation')
    const firstPage = line.optionalNumber('firstPage')
    if (firstPage !== undefined && this.#operations.get(firstPage)?.verb !== 'list')
      line.reject('firstPage', 'the id of a list on an earlier line')
    const invokedUs = line.number('from')
    const isOpen = line.raw('until') == null
    const returnedUs = isOpen ? Number.POSITIVE_INFINITY : line.number('until')
    if (returnedUs < invokedUs) line.reject('until', `a time that is not before ${invokedUs}, or null`)
    const outcome = decodeOutcome(line, verb)
    if (isOpen && outcome !== undefined && (outcome.kind !== 'failed' || outcome.definite))
      line.reject('until', 'a time, because the operation returned')
    this.#operations.set(id, {
      id,
      client: line.string('client'),
      verb,
      key: line.string('key'),
      ...optionalField('mark', line.optionalString('mark')),
      ...optionalField('sentRevision', line.optionalNumber('sentRevision')),
      ...optionalField('sentUid', line.optionalString('sentUid')),
      ...optionalField('version', line.optionalString('version')),
      ...optionalField('exact', line.optionalBoolean('exact')),
      ...optionalField('selector', decodeSelector(line)),
      ...optionalField('limit', line.optionalNumber('limit')),
      ...optionalField('firstPage', firstPage),
      invokedUs,
      // An indeterminate operation may take effect at any later time.
      returnedUs:
        outcome === undefined || (outcome.kind === 'failed' && !outcome.definite)
          ? Number.POSITIVE_INFINITY
          : returnedUs,
      outcome
    })
  }

  #decodeSession(line: FieldReader): void {
    const id = line.number('id')
    if (this.#sessions.has(id)) line.reject('id', 'a unique number for each session')
    const known = line.has('known') ? line.list('known', decodeState) : []
    const [client, prefix] = [line.string('client'), line.string('prefix')]
    this.#sessions.set(id, {
      client,
      prefix,
      selector: decodeSelector(line),
      known,
      revision: line.number('revision'),
      watches: []
    })
  }

  #decodeWatchStart(line: FieldReader): void {
    const id = line.number('id')
    if (this.#watches.has(id)) line.reject('id', 'a unique number for each watch')
    const session = this.#sessions.get(line.number('session'))
    if (session === undefined) return line.reject('session', 'the id of a session on an earlier line')
    const watch: ApiWatch = {
      from: line.number('revision'),
      openedUs: line.number('from'),
      events: [],
      ended: undefined
    }
    session.watches.push(watch)
    this.#watches.set(id, watch)
  }

  #findOpenWatch(line: FieldReader): ApiWatch {
    const watch = this.#watches.get(line.number('id'))
    if (watch === undefined) return line.reject('id', 'the id of a watch opened on an earlier line')
    if (watch.ended !== undefined) line.reject('id', 'the id of a watch that has not ended')
    return watch
  }

  #decodeChange(line: FieldReader): void {
    if (this.#storedResources === undefined) line.reject('op', 'another op, because the header has no "stored" field')
    const state = line.has('state') ? decodeState(line.fields('state')) : undefined
    this.#changes.push({ key: line.string('key'), revision: line.number('revision'), state })
  }
}

const optionalField = <N extends string, V>(name: N, value: V | undefined): { [K in N]?: V } =>
  (value === undefined ? {} : { [name]: value }) as { [K in N]?: V }

const decodeSelector = (line: FieldReader): ApiSelector | undefined =>
  line.has('selector') ? line.fields('selector').toStringMap() : undefined

function decodeOutcome(line: FieldReader, verb: ApiVerb): ApiOutcome | undefined {
  if (line.has('failure')) {
    const failure = line.fields('failure')
    return {
      kind: 'failed',
      code: failure.number('code'),
      reason: failure.string('reason'),
      definite: failure.boolean('definite')
    }
  }
  if (!line.has('answer')) return undefined
  const response = line.fields('answer')
  const kind = response.oneOf('kind', responseKindsByVerb[verb])
  if (kind === 'object') return { kind, state: decodeState(response.fields('state')) }
  if (kind !== 'list') return { kind, uid: response.string('uid') }
  return {
    kind,
    revision: response.number('revision'),
    states: response.list('states', decodeState),
    more: response.optionalBoolean('more') ?? false
  }
}

const decodeState = (fields: FieldReader): ApiState => ({
  key: fields.string('key'),
  uid: fields.string('uid'),
  revision: fields.number('revision'),
  generation: fields.optionalNumber('generation') ?? 0,
  content: fields.string('content'),
  desired: fields.optionalString('desired') ?? '',
  besides: fields.optionalString('besides') ?? '',
  labels: fields.has('labels') ? fields.fields('labels').toStringMap() : noLabels,
  created: fields.optionalString('created') ?? '',
  deleting: fields.optionalBoolean('deleting') ?? false,
  mark: fields.optionalString('mark') ?? '',
  tally: fields.optionalNumber('tally')
})

function decodeEvent(line: FieldReader): ApiEvent {
  const type = line.oneOf('type', ['ADDED', 'MODIFIED', 'DELETED', 'BOOKMARK'])
  const atUs = line.number('at')
  if (type === 'BOOKMARK') return { type, revision: line.number('revision'), atUs }
  return { type, state: decodeState(line.fields('state')), atUs }
}
