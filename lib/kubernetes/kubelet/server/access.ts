// Authenticates and authorizes requests to the kubelet by asking the API server, like upstream's kubelet in webhook
// mode (pkg/kubelet/server/auth.go). Results are cached for a limited time. Requests without credentials are not
// authenticated.

import type { HttpRequest } from '../../../io/http/index.js'
import type { Flow } from '../../../runtime/actor/index.js'
import { getOwn } from '../../../runtime/std/index.js'
import type { ApiClient, ClientContext } from '../../client/index.js'

export interface Person {
  readonly username: string
  readonly groups: readonly string[]
  readonly uid?: string
  readonly extra?: Readonly<Record<string, readonly string[]>>
}

interface Remembered<V> {
  readonly value: V
  readonly untilMs: number
}

const tokenMs = 120_000 // These cache lifetimes are upstream's defaults.
const allowedMs = 300_000
const deniedMs = 30_000
const rememberedMax = 1_024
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
const finer: Readonly<Record<string, readonly string[]>> = {
  pods: ['pods', 'proxy'],
  runningpods: ['pods', 'proxy'],
  healthz: ['healthz', 'proxy'],
  configz: ['configz', 'proxy'],
  stats: ['stats'],
  metrics: ['metrics'],
  logs: ['log'],
  checkpoint: ['checkpoint']
}
export const subresourcesOf = (path: string): readonly string[] => getOwn(finer, path.split('/')[1] ?? '') ?? ['proxy']

export class Access {
  readonly #ctx: ClientContext
  readonly #client: ApiClient
  readonly #node: string
  readonly #people = new Map<string, Remembered<Person | undefined>>()
  readonly #verdicts = new Map<string, Remembered<boolean>>()

  constructor(ctx: ClientContext, client: ApiClient, node: string) {
    this.#ctx = ctx
    this.#client = client
    this.#node = node
  }

  /** Returns undefined if the request cannot be authenticated. */
  *personOf({ client, headers }: HttpRequest): Flow<Person | undefined> {
    if (client !== null) return { username: client.commonName, groups: [...client.organizations, 'system:authenticated'] }
    const token = /^\s*bearer +(\S+)/i.exec(headers.authorization ?? '')?.[1]
    if (token === undefined) return undefined
    const known = this.#remembered(this.#people, token)
    if (known !== undefined) return known.value
    const review = { apiVersion: 'authentication.k8s.io/v1', kind: 'TokenReview', metadata: {}, spec: { token } }
    const options = { timeoutMs: reviewTimeoutMs }
    const reviewed = yield* this.#client.call<{ status?: { authenticated?: boolean; user?: Person } }>(
      'POST',
      '/apis/authentication.k8s.io/v1/tokenreviews',
      review,
      options
    )
    if (!reviewed.ok) return undefined
    const person = reviewed.value.status?.authenticated === true ? reviewed.value.status.user : undefined
    this.#remember(this.#people, token, person, tokenMs)
    return person
  }

  /** Returns upstream's Forbidden message if the user may not make the request, and undefined otherwise. */
  *refusal(person: Person, method: string, path: string): Flow<string | undefined> {
    const verb = getOwn(verbs, method) ?? ''
    const subresources = subresourcesOf(path)
    for (const subresource of subresources) if (yield* this.#allows(person, verb, subresource)) return undefined
    return `Forbidden (user=${person.username}, verb=${verb}, resource=nodes, subresource(s)=[${subresources.join(' ')}])`
  }

  *#allows({ username, groups, uid, extra }: Person, verb: string, subresource: string): Flow<boolean> {
    const key = JSON.stringify([username, groups, extra, verb, subresource])
    const known = this.#remembered(this.#verdicts, key)
    if (known !== undefined) return known.value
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
    this.#remember(this.#verdicts, key, isAllowed, isAllowed ? allowedMs : deniedMs)
    return isAllowed
  }

  #remembered<V>(memory: Map<string, Remembered<V>>, key: string): Remembered<V> | undefined {
    const known = memory.get(key)
    return known !== undefined && known.untilMs > this.#ctx.nowMs ? known : undefined
  }

  #remember<V>(memory: Map<string, Remembered<V>>, key: string, value: V, forMs: number): void {
    if (memory.size >= rememberedMax) memory.clear()
    memory.set(key, { value, untilMs: this.#ctx.nowMs + forMs })
  }
}
