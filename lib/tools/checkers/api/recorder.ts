// Records the operations of Kubernetes API clients as they happen, and reduces objects to summaries. To bound memory,
// it keeps one state per object and revision, however often that is seen.

import type { ApiList, ApiObject } from '../../../kubernetes/object/index.js'
import { crc32c } from '../../../runtime/std/index.js'
import type {
  ApiHistory,
  ApiInvocation,
  ApiOperation,
  ApiOutcome,
  ApiSelector,
  ApiState,
  ApiWatch,
  ApiWatchSession
} from './history.js'

/**
 * The annotation that identifies the last write to an object. `counterField` is the data key that holds a counter's
 * value.
 */
export const markAnnotation = 'chaos/operation'
export const counterField = 'tally'

const encoder = new TextEncoder()
const noLabels: Readonly<Record<string, string>> = {}

export class ApiRecorder implements ApiHistory {
  readonly operations: ApiOperation[] = []
  readonly sessions: ApiWatchSession[] = []
  readonly written: readonly string[]
  readonly lived: readonly string[]
  store: ApiHistory['store']
  readonly #nowUs: () => number
  readonly #interned = new Map<string, ApiState>()
  readonly #states = new WeakMap<ApiObject, ApiState>()

  constructor(options: { nowUs: () => number; written: readonly string[]; lived: readonly string[] }) {
    this.#nowUs = options.nowUs
    this.written = options.written
    this.lived = options.lived
  }

  get nowUs(): number {
    return this.#nowUs()
  }

  /** Records the start of an operation. A create, update or patch gets the operation's ID as its mark. */
  begin(invocation: ApiInvocation): ApiOperation {
    const id = this.operations.length + 1
    const isWrite = invocation.verb === 'create' || invocation.verb === 'update' || invocation.verb === 'patch'
    const operation: ApiOperation = {
      ...invocation,
      ...(isWrite ? { mark: String(id) } : {}),
      id,
      invokedUs: this.#nowUs(),
      returnedUs: Number.POSITIVE_INFINITY,
      outcome: undefined
    }
    this.operations.push(operation)
    return operation
  }

  /**
   * Records an operation's outcome. An indeterminate failure gets no return time, because it may take effect at any
   * later time.
   */
  end(operation: ApiOperation, outcome: ApiOutcome): ApiOutcome {
    operation.outcome = outcome
    if (outcome.kind !== 'failed' || outcome.definite) operation.returnedUs = this.#nowUs()
    return outcome
  }

  /** Starts a watch session from the objects that the client knows at `revision`. */
  startSession(
    client: string,
    prefix: string,
    selector: ApiSelector | undefined,
    known: Iterable<ApiState>,
    revision: number
  ): ApiWatchSession {
    const session: ApiWatchSession = { client, prefix, selector, known: [...known], revision, watches: [] }
    this.sessions.push(session)
    return session
  }

  startWatch(session: ApiWatchSession, from: number): ApiWatch {
    const watch: ApiWatch = { from, openedUs: this.#nowUs(), events: [], ended: undefined }
    session.watches.push(watch)
    return watch
  }

  /** Summarises an object from the API. Many watchers may receive the same frozen object. */
  stateOf(resource: string, object: ApiObject): ApiState {
    const cached = this.#states.get(object)
    if (cached !== undefined) return cached
    const state = this.#intern(summarizeObject(resource, object))
    if (Object.isFrozen(object)) this.#states.set(object, state)
    return state
  }

  statesOf(resource: string, list: ApiList): ApiState[] {
    return list.items.map(item => this.stateOf(resource, item))
  }

  /** Summarises the object of a DELETED event, which is its last state with the revision of the deletion. */
  deletedState(resource: string, object: ApiObject): ApiState {
    return summarizeObject(resource, object)
  }

  /** Summarises an object that was read from the store, where objects have no resourceVersion field. */
  storedState(resource: string, object: ApiObject, revision: number): ApiState {
    return this.stateOf(resource, { ...object, metadata: { ...object.metadata, resourceVersion: String(revision) } })
  }

  #intern(state: ApiState): ApiState {
    const name = `${state.key}@${state.revision}`
    const existing = this.#interned.get(name)
    if (existing === undefined) this.#interned.set(name, state)
    return existing?.content === state.content ? existing : state
  }
}

function summarizeObject(resource: string, object: ApiObject): ApiState {
  const { name, namespace, resourceVersion, ...metadata } = object.metadata
  const path = namespace === undefined ? name : `${namespace}/${name}`
  const { apiVersion: _, kind: __, metadata: ___, ...rest } = object
  return {
    key: `${resource}/${path}`,
    uid: metadata.uid ?? '',
    revision: Number(resourceVersion),
    generation: metadata.generation ?? 0,
    content: digestOf([metadata, rest]),
    desired: digestDesiredState(resource, object),
    besides: resource === 'deployments' ? digestOf(metadata.annotations) : '',
    labels: metadata.labels ?? noLabels,
    created: metadata.creationTimestamp ?? '',
    deleting: metadata.deletionTimestamp !== undefined,
    mark: metadata.annotations?.[markAnnotation] ?? '',
    tally: counterValueOf(object)
  }
}

/**
 * Digests the fields that metadata.generation tracks, following upstream's PrepareForUpdate strategies. Binding a pod
 * does not count.
 *
 * A Deployment's annotations are digested separately, in `besides`. They increase the generation unless they are
 * written with the status, which is how the controller records the revision.
 */
function digestDesiredState(resource: string, object: ApiObject): string {
  if (object.metadata.generation === undefined) return ''
  const { spec, endpoints, ports, addressType } = object as ApiObject & Record<string, unknown>
  if (resource === 'endpointslices')
    return digestOf([nullIfEmpty(endpoints), nullIfEmpty(ports), addressType, nullIfEmpty(object.metadata.labels)])
  return digestOf(resource === 'pods' ? { ...(spec as object), nodeName: undefined } : spec)
}

/** Treats a missing value and an empty list or map as equal. */
const nullIfEmpty = (value: unknown): unknown =>
  value === undefined || Object.keys(value as object).length === 0 ? null : value

function counterValueOf(object: ApiObject): number | undefined {
  const { data } = object as { data?: Readonly<Record<string, string>> }
  const text = data?.[counterField]
  return text === undefined ? undefined : Number(text)
}

function digestOf(value: unknown): string {
  const bytes = encoder.encode(JSON.stringify(value) ?? '')
  return `${crc32c(bytes).toString(16)}.${bytes.length}`
}
