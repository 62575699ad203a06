// Client: what a test says to a cluster's API: create, read, apply, delete, wait. Whoever needs more has the kubeconfig, for any client library.
//
// Guarantee: what is not a success is thrown, as an ApiError with upstream's Status. Nothing is retried but reads of `until`.
// biome-ignore-all lint/suspicious/noExplicitAny: what an object holds depends on its kind, which the caller knows.

import type { IncomingMessage } from 'node:http'
import * as https from 'node:https'
import { readKubeconfig } from '../cluster/index.js'
import { readDocuments } from '../kubernetes/yaml/index.js'
import { Sightings } from './sightings.js'

/** Any object of the API: what it holds beside these depends on its kind. */
export interface KubernetesObject {
  apiVersion: string
  kind: string
  metadata: { name?: string; namespace?: string; [field: string]: any }
  [field: string]: any
}

/** Which object: the fields of it that name it. Without a namespace it is in `default`, if its kind has namespaces. */
export interface ObjectReference {
  readonly apiVersion: string
  readonly kind: string
  readonly metadata: { readonly name?: string; readonly namespace?: string }
}

export interface ListOptions {
  /** Absent: of all namespaces. */
  readonly namespace?: string
  readonly labelSelector?: string
  readonly fieldSelector?: string
}

export class ApiError extends Error {
  override readonly name = 'ApiError'
  readonly status: number
  /** Such as `NotFound`, `AlreadyExists`, `Conflict`, `Invalid`. */
  readonly reason: string
  /** Upstream's Status, as the server sent it. */
  readonly body: unknown

  constructor(status: number, body: any) {
    super(body?.message ?? `the API answered ${status}`)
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

const answerTimeoutMs = 30_000
const untilTimeoutMs = 30_000
const retryMs = 20
const fieldManager = 'kabuki'

export class Client {
  readonly #agent: https.Agent
  readonly #server: URL
  readonly #resources = new Map<string, readonly Resource[]>()
  /** Judged by `check`. */
  readonly sightings = new Sightings()

  /** By a kubeconfig of kabuki's, which is JSON. */
  constructor(kubeconfig: string) {
    const { server, ...certificates } = readKubeconfig(kubeconfig)
    this.#server = server
    this.#agent = new https.Agent({ keepAlive: true, ...certificates })
  }

  create<T extends KubernetesObject>(object: T): Promise<T> {
    return this.#at(object, false).then(path => this.request('POST', path, object))
  }

  read<T extends KubernetesObject = KubernetesObject>(reference: ObjectReference): Promise<T> {
    return this.#at(reference).then(path => this.request('GET', path))
  }

  async list<T extends KubernetesObject = KubernetesObject>(apiVersion: string, kind: string, options: ListOptions = {}): Promise<T[]> {
    const { namespace, ...selectors } = options
    const path = await this.#pathOf(apiVersion, kind, namespace, undefined)
    const { items } = await this.request('GET', `${path}?${new URLSearchParams(selectors)}`)
    return items.map((item: T) => ({ ...item, apiVersion, kind }))
  }

  replace<T extends KubernetesObject>(object: T): Promise<T> {
    return this.#at(object).then(path => this.request('PUT', path, object))
  }

  /** A merge patch: the object's name, and the fields to change. */
  patch<T extends KubernetesObject = KubernetesObject>(change: KubernetesObject): Promise<T> {
    return this.#at(change).then(path => this.request('PATCH', path, change, 'application/merge-patch+json'))
  }

  /** Server-side apply, one after the other: of an object, of many, or of manifests as YAML or JSON text. */
  async apply(manifests: string | KubernetesObject | readonly KubernetesObject[]): Promise<KubernetesObject[]> {
    const applied: KubernetesObject[] = []
    for (const object of objectsOf(manifests)) {
      const query = `?fieldManager=${fieldManager}&force=true`
      applied.push(await this.request('PATCH', `${await this.#at(object)}${query}`, object, 'application/apply-patch+yaml'))
    }
    return applied
  }

  /** Asks for its deletion. Something may hold it: `until(reference, object => object === undefined)` waits until it is gone. */
  async delete(reference: ObjectReference, options: { readonly propagationPolicy?: string; readonly gracePeriodSeconds?: number } = {}) {
    await this.request('DELETE', await this.#at(reference), options)
  }

  /** Resolves to the object when it is as wanted; it is undefined while there is none. Rejects with how it was at the end. */
  async until<T extends KubernetesObject = KubernetesObject>(
    reference: ObjectReference,
    isWanted: (object: T | undefined) => unknown,
    { timeoutMs = untilTimeoutMs }: { readonly timeoutMs?: number } = {}
  ): Promise<T | undefined> {
    const { apiVersion, kind, metadata } = reference
    const untilMs = performance.now() + timeoutMs
    const path = await this.#pathOf(apiVersion, kind, metadata.namespace ?? 'default', undefined)
    const query = `fieldSelector=${encodeURIComponent(`metadata.name=${metadata.name}`)}`
    let last: T | undefined
    for (;;) {
      const listed = await this.request('GET', `${path}?${query}`).catch(error => {
        if (error instanceof ApiError && error.status < 500) throw error
        return undefined // The server is away: it comes back, or the time ends.
      })
      if (listed !== undefined) {
        last = listed.items[0]
        if (isWanted(last)) return last
        const from = `${query}&watch=true&resourceVersion=${listed.metadata.resourceVersion}`
        const told = await this.#watch<T>(`${path}?${from}`, untilMs - performance.now(), object => {
          last = object
          return Boolean(isWanted(object))
        })
        if (told) return last
      }
      if (performance.now() >= untilMs) {
        const how = last === undefined ? 'there is none' : JSON.stringify(last.status ?? last)
        throw new Error(`${kind} ${metadata.name} is not as wanted after ${timeoutMs / 1_000} s: ${how}`)
      }
      await new Promise(resolve => setTimeout(resolve, retryMs))
    }
  }

  /** Any path of the API. Resolves to the answer's JSON, or its text. */
  async request(method: string, path: string, body?: unknown, contentType = 'application/json'): Promise<any> {
    const asked = this.sightings.begin(method, path)
    const response = await this.#send(method, path, body, contentType, answerTimeoutMs)
    let text = ''
    for await (const piece of response.setEncoding('utf8')) text += piece
    const answer = /json/.test(response.headers['content-type'] ?? '') ? JSON.parse(text) : text
    if (asked !== undefined && typeof answer === 'object') this.sightings.end(asked, response.statusCode ?? 0, answer)
    if ((response.statusCode ?? 0) >= 400) throw new ApiError(response.statusCode ?? 0, answer)
    return answer
  }

  close(): void {
    this.#agent.destroy()
  }

  /** Whether `isLast` said so of an object before the stream or the time ended. */
  async #watch<T>(path: string, limitMs: number, isLast: (object: T | undefined) => boolean): Promise<boolean> {
    if (limitMs <= 0) return false
    const response = await this.#send('GET', path, undefined, '', limitMs).catch(() => undefined)
    if (response === undefined) return false
    const timer = setTimeout(() => response.destroy(), limitMs)
    let rest = ''
    try {
      for await (const piece of response.setEncoding('utf8')) {
        const lines = (rest + piece).split('\n')
        rest = lines.pop() ?? ''
        for (const { type, object } of lines.filter(line => line !== '').map(line => JSON.parse(line))) {
          if (type === 'ERROR' || type === undefined) return false
          if (isLast(type === 'DELETED' ? undefined : object)) return true
        }
      }
    } catch {
      // Cut off: listed anew.
    } finally {
      clearTimeout(timer)
      response.destroy()
    }
    return false
  }

  #send(method: string, path: string, body: unknown, contentType: string, timeoutMs: number): Promise<IncomingMessage> {
    const payload = body === undefined ? undefined : Buffer.from(JSON.stringify(body, nearly))
    const headers = payload === undefined ? {} : { 'content-type': contentType, 'content-length': payload.length }
    const { hostname, port } = this.#server
    return new Promise((resolve, reject) => {
      const request = https.request({ hostname, port, method, path, headers, agent: this.#agent }, response => {
        clearTimeout(timer)
        resolve(response)
      })
      const timer = setTimeout(() => request.destroy(new Error(`${method} ${path}: no answer in ${timeoutMs} ms`)), timeoutMs)
      request.on('error', error => {
        clearTimeout(timer)
        reject(error)
      })
      request.end(payload)
    })
  }

  #at({ apiVersion, kind, metadata }: ObjectReference, isNamed = true): Promise<string> {
    if (isNamed && metadata?.name === undefined) throw new TypeError(`which ${kind}? metadata.name is missing`)
    return this.#pathOf(apiVersion, kind, metadata?.namespace ?? 'default', isNamed ? metadata.name : undefined)
  }

  async #pathOf(apiVersion: string, kind: string, namespace: string | undefined, name: string | undefined): Promise<string> {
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

  /** Kinds come and go: one that is not known is asked for again. */
  async #resourceOf(root: string, apiVersion: string, kind: string): Promise<Resource> {
    const find = (): Resource | undefined => this.#resources.get(root)?.find(one => one.kind === kind && !one.name.includes('/'))
    const known = find()
    if (known !== undefined) return known
    this.#resources.set(root, (await this.request('GET', root)).resources)
    const found = find()
    if (found === undefined) throw new Error(`this cluster has no kind ${kind} in ${apiVersion}`)
    return found
  }
}

/** JSON has no word for a bigint, which a long number in YAML becomes. */
const nearly = (_name: string, value: unknown): unknown => (typeof value === 'bigint' ? Number(value) : value)

/** Throws an Error if it is no YAML. */
export function objectsOf(manifests: string | KubernetesObject | readonly KubernetesObject[]): readonly KubernetesObject[] {
  if (typeof manifests !== 'string') return 'kind' in manifests ? [manifests] : manifests
  return (readDocuments(manifests) as readonly KubernetesObject[]).flatMap(object => (object.kind === 'List' ? object.items : [object]))
}
