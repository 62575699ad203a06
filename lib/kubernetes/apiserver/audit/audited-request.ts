// Collects the audit data of one request, and emits an audit.k8s.io/v1 Event for each stage (apiserver,
// pkg/audit/request.go and endpoints/filters/audit.go).
//
// Handlers report data as it becomes available, and only the data that the audit level requires is retained. `over` may
// be called any number of times.

import { setOwn } from '../../../runtime/std/index.js'
import { type ApiObject, formatMicroTime, readJson, type Status } from '../../object/index.js'
import { type User, userInfoOf } from '../authentication/user.js'
import type { Attributes } from '../authorization/authorizer.js'
import type { AuditRecord, Reply } from '../request/call.js'
import type { AuditEvent } from './event-queue.js'
import { levels, type Ruling, type Stage } from './policy.js'

/** The data that is available when a request arrives. */
export interface Arrival {
  readonly id: string
  readonly uri: string
  readonly attributes: Attributes
  readonly version: string
  readonly addresses: readonly string[]
  readonly agent: string
  /** This is undefined if authentication failed. */
  readonly user: User | undefined
}

/** The destination for audit events. */
export interface Sink {
  readonly nowMs: number
  write(event: AuditEvent): void
}

const agentCharactersMax = 1024 // Upstream truncates the user agent at the same length.
const decoder = new TextDecoder()

export class AuditedRequest implements AuditRecord {
  readonly #sink: Sink
  readonly #ruling: Ruling
  readonly #arrival: Arrival
  readonly #receivedMs: number
  readonly #annotations: Record<string, string> = {}
  readonly #reference: Record<string, string> | undefined
  #impersonated: User | undefined
  #constraint: string | undefined
  #requestObject: unknown
  #response: { readonly status: object; readonly object?: unknown } | undefined
  #isStarted = false
  #isOver = false

  constructor(sink: Sink, ruling: Ruling, arrival: Arrival) {
    this.#sink = sink
    this.#ruling = ruling
    this.#arrival = arrival
    this.#receivedMs = sink.nowMs
    const { path, resource, namespace, name, group, subresource } = arrival.attributes
    if (path === undefined)
      this.#reference = stated({ resource, namespace, name, apiGroup: group, apiVersion: arrival.version, subresource })
    if (arrival.user !== undefined) this.#tell('RequestReceived')
  }

  get id(): string {
    return this.#arrival.id
  }

  /** Whether the audit level includes the request body, or both the request and the response body. */
  wants(level: 'Request' | 'RequestResponse'): boolean {
    return levels.indexOf(this.#ruling.level) >= levels.indexOf(level)
  }

  impersonates(user: User, constraint: string | undefined): void {
    this.#constraint = constraint
    this.#impersonated = user
  }

  /** As upstream, the first value for a key wins. */
  annotate(key: string, value: string): void {
    if (!Object.hasOwn(this.#annotations, key)) setOwn(this.#annotations, key, value)
  }

  /** Records the request's object, after defaulting and before any mutation. */
  asksWith(object: ApiObject): void {
    const { metadata } = object
    const { name, namespace, uid, resourceVersion } = metadata ?? {}
    for (const [key, value] of Object.entries({ namespace, name, uid, resourceVersion }))
      if (value && this.#reference !== undefined) this.#reference[key] ||= value
    if (this.wants('Request')) this.#requestObject ??= this.#kept(object)
  }

  /** Records the patch as the client sent it. */
  patches(patch: unknown): void {
    if (this.wants('Request')) this.#requestObject = structuredClone(patch)
  }

  /** Records that a long-running response has started. */
  begins(code: number): void {
    if (this.#isStarted || this.#isOver) return
    this.#isStarted = true
    this.#response ??= { status: { metadata: {}, code } }
    this.#tell('ResponseStarted')
  }

  answers({ status: code, contentType, body }: Reply): void {
    if (this.#isOver) return
    const isRead = contentType.startsWith('application/json') && (this.wants('RequestResponse') || isStatusText(body))
    const object = isRead ? parsed(body) : undefined
    const { kind, apiVersion, ...status } = (object ?? {}) as Partial<Status>
    const isStatus = kind === 'Status' && apiVersion === 'v1'
    const isShown = this.wants('RequestResponse') && object !== undefined && (isStatus || this.#reference !== undefined)
    this.#response = {
      status: isStatus ? { metadata: {}, ...status, code } : { metadata: {}, code },
      ...(isShown && { object: this.#kept(object as ApiObject) })
    }
    this.over()
  }

  /** Emits the request's final event. */
  over(): void {
    if (this.#isOver) return
    this.#isOver = true
    this.#response ??= { status: { metadata: {}, status: 'Success', message: 'Connection closed early', code: 200 } }
    // As upstream, a request that fails authentication has only the ResponseStarted stage.
    this.#tell(this.#arrival.user === undefined ? 'ResponseStarted' : 'ResponseComplete')
  }

  #tell(stage: Stage): void {
    const { omitStages, level } = this.#ruling
    if (omitStages.includes(stage)) return
    const { id, uri, attributes, user, addresses, agent } = this.#arrival
    const receivedMs = this.#receivedMs
    const response = this.#response
    const annotations = this.#annotations
    this.#sink.write({
      kind: 'Event',
      apiVersion: 'audit.k8s.io/v1',
      level,
      auditID: id,
      stage,
      requestURI: uri,
      verb: attributes.verb,
      user: user === undefined ? {} : userInfoOf(user),
      ...(this.#impersonated && { impersonatedUser: userInfoOf(this.#impersonated) }),
      ...(this.#constraint && { authenticationMetadata: { impersonationConstraint: this.#constraint } }),
      sourceIPs: addresses,
      userAgent: agent.length > agentCharactersMax ? `${agent.slice(0, agentCharactersMax)}...TRUNCATED` : agent,
      ...(this.#reference && { objectRef: this.#reference }),
      ...(response && { responseStatus: response.status }),
      ...(this.#requestObject !== undefined && { requestObject: this.#requestObject }),
      ...(response?.object !== undefined && { responseObject: response.object }),
      requestReceivedTimestamp: formatMicroTime(receivedMs),
      stageTimestamp: formatMicroTime(stage === 'RequestReceived' ? receivedMs : this.#sink.nowMs),
      ...(Object.keys(annotations).length > 0 && { annotations })
    })
  }

  /** Copies the object, so that later mutations do not affect the event. */
  #kept(object: ApiObject): unknown {
    const copy = structuredClone(object)
    if (this.#ruling.omitManagedFields) forgetManagers(copy)
    return copy
  }
}

const stated = (fields: Readonly<Record<string, string>>): Record<string, string> =>
  Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== ''))

const statusHead = '{"kind":"Status"'
const isStatusText = (body: Uint8Array): boolean => decoder.decode(body.subarray(0, statusHead.length)) === statusHead

function parsed(body: Uint8Array): unknown {
  try {
    return readJson(decoder.decode(body))
  } catch {
    return undefined
  }
}

interface MaybeMany {
  readonly metadata?: { managedFields?: unknown }
  readonly items?: readonly MaybeMany[]
  readonly rows?: readonly { readonly object?: MaybeMany }[]
}

/** Removes managedFields from an object, from the items of a list and from the rows of a table. */
function forgetManagers({ metadata, items, rows }: MaybeMany): void {
  if (metadata !== undefined) delete metadata.managedFields
  for (const item of items ?? []) forgetManagers(item)
  for (const { object } of rows ?? []) if (object !== undefined) forgetManagers(object)
}
