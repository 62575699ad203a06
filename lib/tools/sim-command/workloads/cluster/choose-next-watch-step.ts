// Decides how a client follows one kind of object, in the simulator and on a real cluster alike. It starts with a list
// and a watch, or with a streaming list. When a watch ends, it resumes from the last change or the last bookmark.

import {
  type ApiError,
  type ApiResult,
  formatQuery,
  isExpired,
  type Resource,
  resourcePath,
  statusError,
  type WatchEvent
} from '../../../../kubernetes/client/index.js'
import type { ApiList, ApiObject } from '../../../../kubernetes/object/index.js'
import { integerBelow, type Random } from '../../../../runtime/std/index.js'
import type {
  ApiOperation,
  ApiRecorder,
  ApiSelector,
  ApiState,
  ApiWatch,
  ApiWatchSession
} from '../../../checkers/index.js'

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
const resumeFromBookmarkShare = 0.3 // The fraction of resumptions that go back to the bookmark, despite later events.
const initialEventsEndAnnotation = 'k8s.io/initial-events-end'

interface ResumePoint {
  readonly revision: number
  readonly objects: ReadonlyMap<string, ApiState>
}

export class WatchScript {
  resumed = 0
  relisted = 0
  bookmarks = 0
  readonly #options: WatchScriptOptions
  #pendingList: ApiOperation | undefined // The list request that is in flight.
  #initialObjects: Map<string, ApiState> | undefined // The objects that a streaming list has delivered so far.
  #session: ApiWatchSession | undefined
  #watch: ApiWatch | undefined
  #objects = new Map<string, ApiState>()
  #revision = 0
  #isResuming = false // True from the end of a watch until the first event of the next one.
  #bookmark: ResumePoint | undefined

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
      this.#pendingList = this.#recordListStart()
      return { kind: 'list', path: this.#path({}) }
    }
    const bookmark = this.#bookmark
    if (bookmark !== undefined && bookmark.revision < this.#revision && random() < resumeFromBookmarkShare)
      this.#startSession(bookmark.revision, bookmark.objects)
    this.#watch = this.#options.recorder.startWatch(this.#session, this.#revision)
    const query = {
      watch: true,
      resourceVersion: this.#revision,
      allowWatchBookmarks: true,
      timeoutSeconds: this.#randomTimeoutSeconds()
    }
    return { kind: 'watch', path: this.#path(query) }
  }

  handleList(result: ApiResult<unknown>): void {
    const { recorder, resource } = this.#options
    const operation = this.#pendingList as ApiOperation
    if (!result.ok) return this.#recordFailure(operation, result.error)
    const list = result.value as ApiList
    const states = recorder.statesOf(resource.plural, list)
    recorder.end(operation, { kind: 'list', revision: Number(list.metadata.resourceVersion), states, more: false })
    this.#startFromList(Number(list.metadata.resourceVersion), new Map(states.map(state => [state.key, state])))
  }

  /** Handles one watch event. Returns false if the server ended the watch with an error. */
  handleEvent({ type, object }: WatchEvent<ApiObject>): boolean {
    const { recorder, resource } = this.#options
    if (type === 'ERROR') {
      this.handleWatchEnd(statusError((object as { code?: number }).code ?? 500, object))
      return false
    }
    if (this.#isResuming) this.resumed++
    this.#isResuming = false
    if (type === 'BOOKMARK') this.#handleBookmark(object)
    else if (this.#initialObjects !== undefined) {
      const state = recorder.stateOf(resource.plural, object)
      this.#initialObjects.set(state.key, state)
    } else {
      const deleted = type === 'DELETED'
      const state = deleted ? recorder.deletedState(resource.plural, object) : recorder.stateOf(resource.plural, object)
      this.#watch?.events.push({ type, state, atUs: recorder.nowUs })
      if (deleted) this.#objects.delete(state.key)
      else this.#objects.set(state.key, state)
      this.#revision = Math.max(this.#revision, state.revision)
    }
    return true
  }

  /** Handles the end of a watch stream. `error` is undefined if the stream closed normally. */
  handleWatchEnd(error: ApiError | undefined): void {
    if (this.#initialObjects !== undefined && this.#pendingList !== undefined) {
      this.#initialObjects = undefined
      if (error !== undefined) this.#recordFailure(this.#pendingList, error)
      return
    }
    if (this.#watch !== undefined && this.#watch.ended === undefined) this.#watch.ended = error?.reason ?? 'closed'
    // Drop watches without events from the history. They add no information, and there may be many.
    if (this.#watch?.events.length === 0) this.#session?.watches.pop()
    this.#watch = undefined
    this.#isResuming = true
    if (error !== undefined && isExpired(error)) this.#session = undefined
  }

  #handleBookmark({ metadata }: ApiObject): void {
    const { recorder } = this.#options
    const revision = Number(metadata.resourceVersion)
    if (this.#initialObjects !== undefined) {
      if (metadata.annotations?.[initialEventsEndAnnotation] !== 'true') return
      const objects = this.#initialObjects
      this.#initialObjects = undefined
      // Sort the objects by key, as a regular list does.
      const states = [...objects.values()].sort((a, b) => (a.key < b.key ? -1 : 1))
      recorder.end(this.#pendingList as ApiOperation, { kind: 'list', revision, states, more: false })
      this.#startFromList(revision, objects)
      this.#watch = recorder.startWatch(this.#session as ApiWatchSession, revision)
      return
    }
    this.bookmarks++
    this.#watch?.events.push({ type: 'BOOKMARK', revision, atUs: recorder.nowUs })
    this.#revision = Math.max(this.#revision, revision)
    this.#bookmark = { revision, objects: new Map(this.#objects) }
  }

  #streamList(): WatchStep {
    this.#pendingList = this.#recordListStart()
    this.#initialObjects = new Map()
    const streamed = { sendInitialEvents: true, resourceVersionMatch: 'NotOlderThan', allowWatchBookmarks: true }
    return {
      kind: 'watch',
      path: this.#path({ watch: true, ...streamed, timeoutSeconds: this.#randomTimeoutSeconds() })
    }
  }

  #startFromList(revision: number, objects: ReadonlyMap<string, ApiState>): void {
    if (this.#revision > 0) this.relisted++
    this.#isResuming = false
    this.#bookmark = undefined
    this.#startSession(revision, objects)
  }

  #startSession(revision: number, objects: ReadonlyMap<string, ApiState>): void {
    const { client, selector, recorder } = this.#options
    this.#objects = new Map(objects)
    this.#revision = revision
    this.#session = recorder.startSession(client, this.prefix, selector, objects.values(), revision)
  }

  #recordListStart(): ApiOperation {
    const { client, selector, recorder } = this.#options
    return recorder.begin({ client, verb: 'list', key: this.prefix, version: '', selector })
  }

  #recordFailure(operation: ApiOperation, { code, reason, definite }: ApiError): void {
    this.#options.recorder.end(operation, { kind: 'failed', code, reason, definite })
  }

  #randomTimeoutSeconds(): number {
    return 1 + integerBelow(this.#options.random, this.#options.timeoutSecondsMax)
  }

  #path(query: Record<string, string | number | boolean>): string {
    const { resource, namespace, selector } = this.#options
    const labels = Object.entries(selector ?? {}).map(([name, value]) => `${name}=${value}`)
    return (
      resourcePath(resource, { namespace }) +
      formatQuery({ ...query, labelSelector: labels.length === 0 ? undefined : labels.join(',') })
    )
  }
}
