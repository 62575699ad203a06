// Authenticates and authorizes requests to a scheduler or controller manager, as upstream's delegating options do
// (k8s.io/apiserver, pkg/server/options).
//
// A client certificate identifies the user directly. The API server reviews tokens and permissions, and its results are
// cached briefly. So without an API server, only the health checks and the group `system:masters` are served.

import type { HttpRequest } from '../../io/http/index.js'
import type { ApiClient, ApiResult } from '../../kubernetes/client/index.js'
import type { Flow } from '../../runtime/actor/index.js'
import { type EndpointResponse, jsonResponse, parseTarget, textResponse } from './endpoint.js'

interface User {
  readonly username: string
  readonly groups?: readonly string[]
  readonly uid?: string
  readonly extra?: Readonly<Record<string, readonly string[]>>
}

interface ReviewStatus {
  readonly authenticated?: boolean
  readonly user?: User
  readonly allowed?: boolean
}

/** The defaults of `--authorization-always-allow-paths`, and of the three flags for the lifetime of cached reviews. */
const openPaths = ['/healthz', '/readyz', '/livez']
const cacheTtlMs = 10_000
const cacheEntriesMax = 1_024
const reviewTimeoutMs = 10_000

const anonymous: User = { username: 'system:anonymous', groups: ['system:unauthenticated'] }
const reviewPaths = {
  TokenReview: { apiVersion: 'authentication.k8s.io/v1', plural: 'tokenreviews' },
  SubjectAccessReview: { apiVersion: 'authorization.k8s.io/v1', plural: 'subjectaccessreviews' }
} as const

const failureResponse = (code: number, reason: string, message: string): EndpointResponse =>
  jsonResponse(code, { kind: 'Status', apiVersion: 'v1', metadata: {}, status: 'Failure', message, reason, code })

export class DelegatedAuth {
  readonly #clock: { readonly nowMs: number }
  readonly #client: Pick<ApiClient, 'call'>
  readonly #cache = new Map<string, { readonly status: ReviewStatus; readonly untilMs: number }>()

  constructor(clock: { readonly nowMs: number }, client: Pick<ApiClient, 'call'>) {
    this.#clock = clock
    this.#client = client
  }

  /** Returns the response that rejects the request, or undefined if it may be served. */
  *check(request: HttpRequest): Flow<EndpointResponse | undefined> {
    const user = yield* this.#authenticate(request)
    if (user === undefined) return failureResponse(401, 'Unauthorized', 'Unauthorized')
    const { username, ...identity } = user
    const { path } = parseTarget(request.path)
    if (openPaths.includes(path) || user.groups?.includes('system:masters')) return undefined
    const verb = request.method.toLowerCase()
    const review = yield* this.#review('SubjectAccessReview', {
      user: username,
      ...identity,
      nonResourceAttributes: { path, verb }
    })
    if (!review.ok)
      return textResponse(500, `Internal Server Error: ${JSON.stringify(request.path)}: ${review.error.message}\n`)
    if (review.value.allowed === true) return undefined
    return failureResponse(
      403,
      'Forbidden',
      `forbidden: User ${JSON.stringify(username)} cannot ${verb} path ${JSON.stringify(path)}`
    )
  }

  /** Returns undefined if the request has credentials that are invalid or cannot be checked. */
  *#authenticate({ client, refusedCertificate, headers }: HttpRequest): Flow<User | undefined> {
    if (client !== null)
      return { username: client.commonName, groups: [...client.organizations, 'system:authenticated'] }
    const token = /^\s*bearer +(\S+)/i.exec(headers.authorization ?? '')?.[1]
    if (token === undefined) return refusedCertificate === true ? undefined : anonymous
    const review = yield* this.#review('TokenReview', { token })
    return review.ok && review.value.authenticated === true ? review.value.user : undefined
  }

  *#review(kind: keyof typeof reviewPaths, spec: object): Flow<ApiResult<ReviewStatus>> {
    const key = JSON.stringify(spec)
    const cached = this.#cache.get(key)
    if (cached !== undefined && cached.untilMs > this.#clock.nowMs) return { ok: true, value: cached.status }
    const { apiVersion, plural } = reviewPaths[kind]
    const review = { apiVersion, kind, metadata: {}, spec }
    const result = yield* this.#client.call<{ status?: ReviewStatus }>(
      'POST',
      `/apis/${apiVersion}/${plural}`,
      review,
      {
        timeoutMs: reviewTimeoutMs
      }
    )
    if (!result.ok) return result
    const { status = {} } = result.value
    if (this.#cache.size >= cacheEntriesMax) this.#cache.clear()
    this.#cache.set(key, { status, untilMs: this.#clock.nowMs + cacheTtlMs })
    return { ok: true, value: status }
  }
}
