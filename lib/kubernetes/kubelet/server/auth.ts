// Authenticates and authorizes requests to the kubelet, like upstream's kubelet in webhook mode
// (pkg/kubelet/server/auth.go). A client certificate identifies the user directly. The API server reviews bearer tokens
// and permissions, and its results are cached for a limited time. Requests without credentials are rejected.

import type { HttpRequest } from '../../../io/http/index.js'
import type { Flow } from '../../../runtime/actor/index.js'
import { getOwn } from '../../../runtime/std/index.js'
import type { ApiClient, ClientContext } from '../../client/index.js'

export interface KubeletUser {
  readonly username: string
  readonly groups: readonly string[]
  readonly uid?: string
  readonly extra?: Readonly<Record<string, readonly string[]>>
}

interface CacheEntry<V> {
  readonly value: V
  readonly untilMs: number
}

const tokenTtlMs = 120_000 // These cache lifetimes are upstream's defaults.
const allowedTtlMs = 300_000
const deniedTtlMs = 30_000
const cacheEntriesMax = 1_024
const reviewTimeoutMs = 10_000

const verbs: Readonly<Record<string, string>> = {
  POST: 'create',
  GET: 'get',
  HEAD: 'get',
  PUT: 'update',
  PATCH: 'patch',
  DELETE: 'delete'
}

/** Maps the first path segment to node subresources. Permission for any one of them grants access. */
const subresourcesByPath: Readonly<Record<string, readonly string[]>> = {
  pods: ['pods', 'proxy'],
  runningpods: ['pods', 'proxy'],
  healthz: ['healthz', 'proxy'],
  configz: ['configz', 'proxy'],
  stats: ['stats'],
  metrics: ['metrics'],
  logs: ['log'],
  checkpoint: ['checkpoint']
}
export const subresourcesOf = (path: string): readonly string[] =>
  getOwn(subresourcesByPath, path.split('/')[1] ?? '') ?? ['proxy']

export class KubeletAuth {
  readonly #ctx: ClientContext
  readonly #client: ApiClient
  readonly #node: string
  readonly #usersByToken = new Map<string, CacheEntry<KubeletUser | undefined>>()
  readonly #verdicts = new Map<string, CacheEntry<boolean>>()

  constructor(ctx: ClientContext, client: ApiClient, node: string) {
    this.#ctx = ctx
    this.#client = client
    this.#node = node
  }

  /** Returns undefined if the request cannot be authenticated. */
  *authenticate({ client, headers }: HttpRequest): Flow<KubeletUser | undefined> {
    if (client !== null)
      return { username: client.commonName, groups: [...client.organizations, 'system:authenticated'] }
    const token = /^\s*bearer +(\S+)/i.exec(headers.authorization ?? '')?.[1]
    if (token === undefined) return undefined
    const cached = this.#readCache(this.#usersByToken, token)
    if (cached !== undefined) return cached.value
    const review = { apiVersion: 'authentication.k8s.io/v1', kind: 'TokenReview', metadata: {}, spec: { token } }
    const options = { timeoutMs: reviewTimeoutMs }
    const reviewed = yield* this.#client.call<{ status?: { authenticated?: boolean; user?: KubeletUser } }>(
      'POST',
      '/apis/authentication.k8s.io/v1/tokenreviews',
      review,
      options
    )
    if (!reviewed.ok) return undefined
    const user = reviewed.value.status?.authenticated === true ? reviewed.value.status.user : undefined
    this.#writeCache(this.#usersByToken, token, user, tokenTtlMs)
    return user
  }

  /** Returns upstream's Forbidden message if the user may not make the request, and undefined otherwise. */
  *authorize(user: KubeletUser, method: string, path: string): Flow<string | undefined> {
    const verb = getOwn(verbs, method) ?? ''
    const subresources = subresourcesOf(path)
    for (const subresource of subresources) if (yield* this.#allows(user, verb, subresource)) return undefined
    return `Forbidden (user=${user.username}, verb=${verb}, resource=nodes, subresource(s)=[${subresources.join(' ')}])`
  }

  *#allows({ username, groups, uid, extra }: KubeletUser, verb: string, subresource: string): Flow<boolean> {
    const key = JSON.stringify([username, groups, extra, verb, subresource])
    const cached = this.#readCache(this.#verdicts, key)
    if (cached !== undefined) return cached.value
    const resourceAttributes = { verb, version: 'v1', resource: 'nodes', subresource, name: this.#node }
    const spec = { user: username, groups, ...(uid && { uid }), ...(extra && { extra }), resourceAttributes }
    const review = { apiVersion: 'authorization.k8s.io/v1', kind: 'SubjectAccessReview', metadata: {}, spec }
    const options = { timeoutMs: reviewTimeoutMs }
    const reviewed = yield* this.#client.call<{ status?: { allowed?: boolean } }>(
      'POST',
      '/apis/authorization.k8s.io/v1/subjectaccessreviews',
      review,
      options
    )
    if (!reviewed.ok) return false
    const isAllowed = reviewed.value.status?.allowed === true
    this.#writeCache(this.#verdicts, key, isAllowed, isAllowed ? allowedTtlMs : deniedTtlMs)
    return isAllowed
  }

  #readCache<V>(cache: Map<string, CacheEntry<V>>, key: string): CacheEntry<V> | undefined {
    const cached = cache.get(key)
    return cached !== undefined && cached.untilMs > this.#ctx.nowMs ? cached : undefined
  }

  #writeCache<V>(cache: Map<string, CacheEntry<V>>, key: string, value: V, ttlMs: number): void {
    if (cache.size >= cacheEntriesMax) cache.clear()
    cache.set(key, { value, untilMs: this.#ctx.nowMs + ttlMs })
  }
}
