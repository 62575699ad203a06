// Decides how a client follows one kind of object, in the simulator and on a real cluster alike. It starts with a list and a watch, or with
// a streaming list. When a watch ends, it resumes from the last change or the last bookmark.

import type { ApiOperation, ApiRecorder, ApiSelector, ApiState, ApiWatch, ApiWatchSession } from '../../checkers/index.js'
import {
  type ApiError,
  isExpired,
  queryText,
  type Resource,
  type Result,
  resourcePath,
  statusError,
  type WatchEvent
} from '../../kubernetes/client/index.js'
import type { ApiList, ApiObject } from '../../kubernetes/object/index.js'
import { integerBelow, type Random } from '../../runtime/std/index.js'

export interface WatchScriptOptions {
  readonly client: string
  readonly resource: Resource
  /** The namespace to watch, or undefined for all namespaces. */
  readonly namespace: string | undefined
  readonly selector?: ApiSelector | undefined
  readonly random: Random
  readonly recorder: ApiRecorder
  /** The upper bound of each watch's random `timeoutSeconds`. A watch that times out ends with a bookmark. */
  readonly timeoutSecondsMax: number
}

export type WatchStep = { readonly kind: 'list' | 'watch'; readonly path: string }

const streamedShare = 0.3 // The fraction of lists that are streamed by the watch.
const backShare = 0.3 // The fraction of resumptions that go back to the bookmark, despite later events.
const initialEnd = 'k8s.io/initial-events-end'

interface Place {
  readonly revision: number
  readonly known: ReadonlyMap<string, ApiState>
}

export class WatchScript {
  resumed = 0
  relisted = 0
  bookmarks = 0
  readonly #options: WatchScriptOptions
  #operation: ApiOperation | undefined // The list request that is in flight.
  #streamed: Map<string, ApiState> | undefined // The objects that a streaming list has delivered so far.
  #session: ApiWatchSession | undefined
  #watch: ApiWatch | undefined
  #known = new Map<string, ApiState>()
  #revision = 0
  #goesOn = false // True from the end of a watch until the first event of the next one.
  #bookmark: Place | undefined

  constructor(options: WatchScriptOptions) {
    this.#options = options
  }

  /** The revision up to which the client has received all changes. */
  get revision(): number {
    return this.#session === undefined ? 0 : this.#revision
  }

  get prefix(): string {
    const { resource, namespace } = this.#options
    return namespace === undefined ? `${resource.plural}/` : `${resource.plural}/${namespace}/`
  }

  get client(): string {
    return this.#options.client
  }

  next(): WatchStep {
    const { random } = this.#options
    if (this.#session === undefined) {
      if (random() < streamedShare) return this.#streamList()
      this.#operation = this.#begin()
      return { kind: 'list', path: this.#path({}) }
    }
    const back = this.#bookmark
    if (back !== undefined && back.revision < this.#revision && random() < backShare) this.#enter(back.revision, back.known)
    this.#watch = this.#options.recorder.watch(this.#session, this.#revision)
    const query = { watch: true, resourceVersion: this.#revision, allowWatchBookmarks: true, timeoutSeconds: this.#seconds() }
    return { kind: 'watch', path: this.#path(query) }
  }

  listed(result: Result<unknown>): void {
    const { recorder, resource } = this.#options
    const operation = this.#operation as ApiOperation
    if (!result.ok) return this.#failed(operation, result.error)
    const list = result.value as ApiList
    const states = recorder.statesOf(resource.plural, list)
    recorder.end(operation, { kind: 'list', revision: Number(list.metadata.resourceVersion), states, more: false })
    this.#start(Number(list.metadata.resourceVersion), new Map(states.map(state => [state.key, state])))
  }

  /** Handles one watch event. Returns false if the server ended the watch with an error. */
  told({ type, object }: WatchEvent<ApiObject>): boolean {
    const { recorder, resource } = this.#options
    if (type === 'ERROR') {
      this.ended(statusError((object as { code?: number }).code ?? 500, object))
      return false
    }
    if (this.#goesOn) this.resumed++
    this.#goesOn = false
    if (type === 'BOOKMARK') this.#marked(object)
    else if (this.#streamed !== undefined) {
      const state = recorder.stateOf(resource.plural, object)
      this.#streamed.set(state.key, state)
    } else {
      const deleted = type === 'DELETED'
      const state = deleted ? recorder.deletedState(resource.plural, object) : recorder.stateOf(resource.plural, object)
      this.#watch?.events.push({ type, state, atUs: recorder.nowUs })
      if (deleted) this.#known.delete(state.key)
      else this.#known.set(state.key, state)
      this.#revision = Math.max(this.#revision, state.revision)
    }
    return true
  }

  /** Handles the end of a watch stream. `error` is undefined if the stream closed normally. */
  ended(error: ApiError | undefined): void {
    if (this.#streamed !== undefined && this.#operation !== undefined) {
      this.#streamed = undefined
      if (error !== undefined) this.#failed(this.#operation, error)
      return
    }
    if (this.#watch !== undefined && this.#watch.ended === undefined) this.#watch.ended = error?.reason ?? 'closed'
    // Drop watches without events from the history. They add no information, and there may be many.
    if (this.#watch?.events.length === 0) this.#session?.watches.pop()
    this.#watch = undefined
    this.#goesOn = true
    if (error !== undefined && isExpired(error)) this.#session = undefined
  }

  #marked({ metadata }: ApiObject): void {
    const { recorder } = this.#options
    const revision = Number(metadata.resourceVersion)
    if (this.#streamed !== undefined) {
      if (metadata.annotations?.[initialEnd] !== 'true') return
      const known = this.#streamed
      this.#streamed = undefined
      // Sort the objects by key, as a regular list does.
      const states = [...known.values()].sort((a, b) => (a.key < b.key ? -1 : 1))
      recorder.end(this.#operation as ApiOperation, { kind: 'list', revision, states, more: false })
      this.#start(revision, known)
      this.#watch = recorder.watch(this.#session as ApiWatchSession, revision)
      return
    }
    this.bookmarks++
    this.#watch?.events.push({ type: 'BOOKMARK', revision, atUs: recorder.nowUs })
    this.#revision = Math.max(this.#revision, revision)
    this.#bookmark = { revision, known: new Map(this.#known) }
  }

  #streamList(): WatchStep {
    this.#operation = this.#begin()
    this.#streamed = new Map()
    const streamed = { sendInitialEvents: true, resourceVersionMatch: 'NotOlderThan', allowWatchBookmarks: true }
    return { kind: 'watch', path: this.#path({ watch: true, ...streamed, timeoutSeconds: this.#seconds() }) }
  }

  #start(revision: number, known: ReadonlyMap<string, ApiState>): void {
    if (this.#revision > 0) this.relisted++
    this.#goesOn = false
    this.#bookmark = undefined
    this.#enter(revision, known)
  }

  #enter(revision: number, known: ReadonlyMap<string, ApiState>): void {
    const { client, selector, recorder } = this.#options
    this.#known = new Map(known)
    this.#revision = revision
    this.#session = recorder.session(client, this.prefix, selector, known.values(), revision)
  }

  #begin(): ApiOperation {
    const { client, selector, recorder } = this.#options
    return recorder.begin({ client, verb: 'list', key: this.prefix, version: '', selector })
  }

  #failed(operation: ApiOperation, { code, reason, definite }: ApiError): void {
    this.#options.recorder.end(operation, { kind: 'failed', code, reason, definite })
  }

  #seconds(): number {
    return 1 + integerBelow(this.#options.random, this.#options.timeoutSecondsMax)
  }

  #path(query: Record<string, string | number | boolean>): string {
    const { resource, namespace, selector } = this.#options
    const labels = Object.entries(selector ?? {}).map(([name, value]) => `${name}=${value}`)
    return (
      resourcePath(resource, { namespace }) + queryText({ ...query, labelSelector: labels.length === 0 ? undefined : labels.join(',') })
    )
  }
}
