// A small API client for tests. For anything more, use the kubeconfig with any client library.
//
// An error response is thrown as an ApiError with the Kubernetes Status. Only the reads of `until` and `watch` are
// retried.
// biome-ignore-all lint/suspicious/noExplicitAny: what an object holds depends on its kind, which the caller knows.

import type { IncomingMessage } from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'
import { readKubeconfig } from '../hosts/threads/index.js'
import { HttpsTransport } from '../io/api-transport/node/index.js'
import { errorWithCode, waitTimeoutCode } from '../runtime/std/index.js'
import { type ApplyMethod, applyRequestOf, fallbackAfter, parseManifests } from '../tools/manifests/index.js'
import { ResponseRecorder } from './response-recorder.js'

/** Any API object. Its other fields depend on its kind. */
export interface KubernetesObject {
  apiVersion: string
  kind: string
  metadata: { name?: string; namespace?: string; [field: string]: any }
  [field: string]: any
}

/** Identifies an object. For a namespaced kind, the namespace defaults to `default`. */
export interface ObjectReference {
  readonly apiVersion: string
  readonly kind: string
  readonly metadata: { readonly name?: string; readonly namespace?: string }
}

export interface ListOptions {
  /** Default: all namespaces. */
  readonly namespace?: string
  readonly labelSelector?: string
  readonly fieldSelector?: string
}

export interface WatchOptions extends ListOptions {
  /**
   * Reports only changes after this version. By default, the watch starts with an `ADDED` event for each existing
   * object.
   */
  readonly resourceVersion?: string
  /** Aborting ends the watch without an error. */
  readonly signal?: AbortSignal
}

export interface WatchEvent<T = KubernetesObject> {
  readonly type: 'ADDED' | 'MODIFIED' | 'DELETED'
  readonly object: T
}

export class ApiError extends Error {
  override readonly name = 'ApiError'
  readonly status: number
  /** The reason from the Status, such as `NotFound`, `AlreadyExists`, `Conflict` or `Invalid`. */
  readonly reason: string
  /** The Kubernetes Status object, as the server sent it. */
  readonly body: unknown

  constructor(status: number, body: any) {
    super(body?.message ?? `the API returned ${status}`)
    this.status = status
    this.reason = body?.reason ?? 'Unknown'
    this.body = body
  }
}

interface Resource {
  readonly name: string
  readonly kind: string
  readonly namespaced: boolean
}

const responseTimeoutMs = 30_000
const untilTimeoutMs = 30_000
const retryMs = 20
const fieldManager = 'kabuki'

export class Client {
  readonly #transport: HttpsTransport
  readonly #resources = new Map<string, readonly Resource[]>()
  readonly #watches = new Set<AbortController>()
  /** The responses that this client received, which `check` verifies. */
  readonly sightings = new ResponseRecorder()

  /** Takes the path of a kubeconfig that kabuki wrote. Those are JSON files. */
  constructor(kubeconfig: string) {
    this.#transport = new HttpsTransport(readKubeconfig(kubeconfig))
  }

  create<T extends KubernetesObject>(object: T): Promise<T> {
    return this.#objectPath(object, false).then(path => this.request('POST', path, object))
  }

  read<T extends KubernetesObject = KubernetesObject>(reference: ObjectReference): Promise<T> {
    return this.#objectPath(reference).then(path => this.request('GET', path))
  }

  async list<T extends KubernetesObject = KubernetesObject>(
    apiVersion: string,
    kind: string,
    options: ListOptions = {}
  ): Promise<T[]> {
    const { namespace, ...selectors } = options
    const path = await this.#pathOf(apiVersion, kind, namespace, undefined)
    const { items } = await this.request('GET', `${path}?${queryOf(selectors)}`)
    return items.map((item: T) => ({ ...item, apiVersion, kind }))
  }

  replace<T extends KubernetesObject>(object: T): Promise<T> {
    return this.#objectPath(object).then(path => this.request('PUT', path, object))
  }

  /** Sends a merge patch. Pass the fields that identify the object, and the fields to change. */
  patch<T extends KubernetesObject = KubernetesObject>(change: KubernetesObject): Promise<T> {
    return this.#objectPath(change).then(path => this.request('PATCH', path, change, 'application/merge-patch+json'))
  }

  /** Applies one object, an array of objects, or YAML or JSON text, in order, with server-side apply. */
  async apply(manifests: string | KubernetesObject | readonly KubernetesObject[]): Promise<KubernetesObject[]> {
    const applied: KubernetesObject[] = []
    for (const object of objectsOf(manifests)) applied.push(await this.#apply(object, 'apply'))
    return applied
  }

  async #apply(object: KubernetesObject, how: ApplyMethod): Promise<KubernetesObject> {
    const { method, path, contentType } = applyRequestOf(how, await this.#objectPath(object), fieldManager)
    return this.request(method, path, object, contentType).catch(error => {
      const fallback =
        error instanceof ApiError ? fallbackAfter(how, { code: error.status, message: error.message }) : undefined
      return fallback === undefined ? Promise.reject(error) : this.#apply(object, fallback)
    })
  }

  /**
   * Requests deletion, which a finalizer can delay. To wait for it, call
   * `until(reference, object => object === undefined)`.
   */
  async delete(
    reference: ObjectReference,
    options: { readonly propagationPolicy?: string; readonly gracePeriodSeconds?: number } = {}
  ) {
    await this.request('DELETE', await this.#objectPath(reference), options)
  }

  /**
   * Resolves to the object once `isWanted` accepts it. A missing object is `undefined`. A timeout error shows the last
   * state.
   */
  async until<T extends KubernetesObject = KubernetesObject>(
    reference: ObjectReference,
    isWanted: (object: T | undefined) => unknown,
    { timeoutMs = untilTimeoutMs }: { readonly timeoutMs?: number } = {}
  ): Promise<T | undefined> {
    const { apiVersion, kind, metadata } = reference
    const untilMs = performance.now() + timeoutMs
    const path = await this.#pathOf(apiVersion, kind, metadata.namespace ?? 'default', undefined)
    const query = `fieldSelector=${encodeURIComponent(`metadata.name=${requireName(reference)}`)}`
    let last: T | undefined
    for (;;) {
      const listed = await this.request('GET', `${path}?${query}`).catch(error => {
        if (error instanceof ApiError && error.status < 500) throw error
        return undefined // The server is down. Retry until the timeout.
      })
      if (listed !== undefined) {
        last = listed.items[0] && { ...listed.items[0], apiVersion, kind }
        if (isWanted(last)) return last
        const from = `${query}&watch=true&resourceVersion=${listed.metadata.resourceVersion}`
        for await (const { type, object } of this.#events(
          `${path}?${from}`,
          AbortSignal.timeout(remainingMs(untilMs))
        )) {
          if (type === 'ERROR') break
          last = type === 'DELETED' ? undefined : object
          if (isWanted(last)) return last
        }
      }
      if (performance.now() >= untilMs) {
        const lastState = last === undefined ? 'it does not exist' : JSON.stringify(last.status ?? last)
        throw errorWithCode(
          `${kind} ${metadata.name} did not meet the condition within ${timeoutMs / 1_000} s: ${lastState}`,
          waitTimeoutCode
        )
      }
      await sleep(retryMs)
    }
  }

  /**
   * Yields every change to a kind once, in order: `for await (const { type, object } of client.watch('v1', 'Pod'))`.
   * The watch starts when the loop does, and resumes where it left off if its stream ends or breaks. Throws an ApiError
   * if that version has expired (410) or the server has been down for 30 s.
   */
  async *watch<T extends KubernetesObject = KubernetesObject>(
    apiVersion: string,
    kind: string,
    { namespace, resourceVersion, signal, ...selectors }: WatchOptions = {}
  ): AsyncGenerator<WatchEvent<T>, void> {
    const abortController = new AbortController()
    const end = (): void => abortController.abort()
    if (signal?.aborted) return
    signal?.addEventListener('abort', end)
    this.#watches.add(abortController)
    try {
      const path = `${await this.#pathOf(apiVersion, kind, namespace, undefined)}?${queryOf(selectors)}`
      // A watch's initial events are not ordered by version, so it could not resume from one of them.
      const listed =
        resourceVersion && resourceVersion !== '0'
          ? { items: [], metadata: { resourceVersion } }
          : await this.request('GET', path)
      for (const item of listed.items)
        if (!abortController.signal.aborted) yield { type: 'ADDED', object: { ...item, apiVersion, kind } }
      yield* this.#changes<T>(path, listed.metadata.resourceVersion, abortController.signal)
    } catch (error) {
      if (!abortController.signal.aborted) throw error
    } finally {
      signal?.removeEventListener('abort', end)
      this.#watches.delete(abortController)
    }
  }

  /** Sends a request to any API path. Resolves to the response's JSON, or else its text. */
  async request(method: string, path: string, body?: unknown, contentType = 'application/json'): Promise<any> {
    const observedRequest = this.sightings.begin(method, path)
    const response = await this.#transport.send({ method, path, body, contentType }, responseTimeoutMs)
    let text = ''
    for await (const chunk of response) text += chunk
    const responseBody = /json/.test(response.headers['content-type'] ?? '') ? JSON.parse(text) : text
    if (observedRequest !== undefined && typeof responseBody === 'object')
      this.sightings.end(observedRequest, response.statusCode ?? 0, responseBody)
    if ((response.statusCode ?? 0) >= 400) throw new ApiError(response.statusCode ?? 0, responseBody)
    return responseBody
  }

  close(): void {
    for (const watch of this.#watches) watch.abort()
    this.#transport.close()
  }

  async *#changes<T>(path: string, after: string, signal: AbortSignal): AsyncGenerator<WatchEvent<T>, void> {
    let version = after
    for (let failingSinceMs: number | undefined; !signal.aborted; await sleep(retryMs)) {
      let failure: ApiError | undefined
      for await (const { type, object, cause } of this.#events(
        `${path}&watch=true&allowWatchBookmarks=true&resourceVersion=${version}`,
        signal
      )) {
        if (type === 'ERROR') failure = Object.assign(new ApiError(object.code, object), cause && { cause })
        else version = object.metadata.resourceVersion
        if (type !== 'ERROR' && type !== 'BOOKMARK' && !signal.aborted) yield { type, object }
      }
      failingSinceMs = failure && (failingSinceMs ?? performance.now())
      if (failure === undefined) continue
      const isTransient = failure.status >= 500 || failure.status === 429
      if (!isTransient || performance.now() - (failingSinceMs ?? 0) > responseTimeoutMs) throw failure
    }
  }

  /** Yields the events of one stream until it ends or breaks. A failure to open it is an `ERROR` event. */
  async *#events(
    path: string,
    signal: AbortSignal
  ): AsyncGenerator<{ type: WatchEvent['type'] | 'BOOKMARK' | 'ERROR'; object: any; cause?: Error }, void> {
    let response: IncomingMessage | undefined
    let rest = ''
    try {
      response = await this.#transport.send({ method: 'GET', path }, responseTimeoutMs, signal)
      for await (const chunk of response) {
        const lines = response.statusCode === 200 ? (rest + chunk).split('\n') : [rest + chunk]
        rest = lines.pop() ?? ''
        for (const line of lines) if (line !== '') yield JSON.parse(line)
      }
      if (response.statusCode !== 200) yield { type: 'ERROR', object: JSON.parse(rest) }
    } catch (error) {
      const cause = error as Error
      if (response?.statusCode !== 200) yield { type: 'ERROR', object: { code: 503, message: cause.message }, cause }
    } finally {
      response?.destroy()
    }
  }

  #objectPath(reference: ObjectReference, isNamed = true): Promise<string> {
    const { apiVersion, kind, metadata } = reference
    return this.#pathOf(
      apiVersion,
      kind,
      metadata?.namespace ?? 'default',
      isNamed ? requireName(reference) : undefined
    )
  }

  async #pathOf(
    apiVersion: string,
    kind: string,
    namespace: string | undefined,
    name: string | undefined
  ): Promise<string> {
    const root = apiVersion.includes('/') ? `/apis/${apiVersion}` : `/api/${apiVersion}`
    const { name: plural, namespaced } = await this.#resourceOf(root, apiVersion, kind)
    const parts = [
      root,
      ...(namespaced && namespace !== undefined ? ['namespaces', namespace] : []),
      plural,
      ...(name === undefined ? [] : [name])
    ]
    return parts.map((part, at) => (at === 0 ? part : encodeURIComponent(part))).join('/')
  }

  /** Kinds can be added at any time, so an unknown kind triggers discovery again. */
  async #resourceOf(root: string, apiVersion: string, kind: string): Promise<Resource> {
    const find = (): Resource | undefined =>
      this.#resources.get(root)?.find(resource => resource.kind === kind && !resource.name.includes('/'))
    const cached = find()
    if (cached !== undefined) return cached
    this.#resources.set(root, (await this.request('GET', root)).resources)
    const found = find()
    if (found === undefined) throw new UnknownKindError(apiVersion, kind)
    return found
  }
}

function requireName({ kind, metadata }: ObjectReference): string {
  if (metadata?.name === undefined) throw new TypeError(`metadata.name is missing from the ${kind}`)
  return metadata.name
}

/** Omits undefined parameters. `URLSearchParams` would send them as the word "undefined", which is a valid selector. */
const queryOf = (parameters: Readonly<Record<string, string | undefined>>): URLSearchParams =>
  new URLSearchParams(Object.entries(parameters).filter((entry): entry is [string, string] => entry[1] !== undefined))

const timerMaxMs = 2 ** 31 - 1
const remainingMs = (untilMs: number): number =>
  Math.min(Math.max(0, Math.ceil(untilMs - performance.now())), timerMaxMs)

/** Throws if the text is not valid YAML. */
export function objectsOf(
  manifests: string | KubernetesObject | readonly KubernetesObject[]
): readonly KubernetesObject[] {
  if (typeof manifests !== 'string') return 'kind' in manifests ? [manifests] : manifests
  return parseManifests(manifests, '').map(({ object }) => object)
}

export class UnknownKindError extends Error {
  constructor(apiVersion: string, kind: string) {
    super(`this cluster has no kind ${kind} in ${apiVersion}`)
  }
}
