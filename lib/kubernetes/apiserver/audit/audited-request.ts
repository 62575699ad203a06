// Collects the audit data of one request, and emits an audit.k8s.io/v1 Event for each stage (apiserver,
// pkg/audit/request.go and endpoints/filters/audit.go).
//
// Handlers report data as it becomes available, and only the data that the audit level requires is retained. `complete`
// may be called any number of times.

import { setOwn } from '../../../runtime/std/index.js'
import { type ApiObject, formatMicroTime, readJson, type Status } from '../../object/index.js'
import { type User, userInfoOf } from '../authentication/user.js'
import type { AuthorizationAttributes } from '../authorization/authorizer.js'
import type { AuditRecord, HttpReply } from '../request/resource-request-and-response.js'
import type { AuditEvent } from './event-queue.js'
import { type AuditDecision, type AuditStage, auditLevels } from './policy.js'

/** The data that is available when a request arrives. */
export interface AuditRequestInfo {
  readonly id: string
  readonly uri: string
  readonly attributes: AuthorizationAttributes
  readonly version: string
  readonly addresses: readonly string[]
  readonly agent: string
  /** This is undefined if authentication failed. */
  readonly user: User | undefined
}

/** The destination for audit events. */
export interface AuditSink {
  readonly nowMs: number
  write(event: AuditEvent): void
}

const agentCharactersMax = 1024 // Upstream truncates the user agent at the same length.
const decoder = new TextDecoder()

export class AuditedRequest implements AuditRecord {
  readonly #sink: AuditSink
  readonly #decision: AuditDecision
  readonly #info: AuditRequestInfo
  readonly #receivedMs: number
  readonly #annotations: Record<string, string> = {}
  readonly #objectRef: Record<string, string> | undefined
  #impersonated: User | undefined
  #constraint: string | undefined
  #requestObject: unknown
  #response: { readonly status: object; readonly object?: unknown } | undefined
  #isStarted = false
  #isComplete = false

  constructor(sink: AuditSink, decision: AuditDecision, info: AuditRequestInfo) {
    this.#sink = sink
    this.#decision = decision
    this.#info = info
    this.#receivedMs = sink.nowMs
    const { path, resource, namespace, name, group, subresource } = info.attributes
    if (path === undefined)
      this.#objectRef = withoutEmpty({
        resource,
        namespace,
        name,
        apiGroup: group,
        apiVersion: info.version,
        subresource
      })
    if (info.user !== undefined) this.#emit('RequestReceived')
  }

  get id(): string {
    return this.#info.id
  }

  /** Whether the audit level includes the request body, or both the request and the response body. */
  isLevelAtLeast(level: 'Request' | 'RequestResponse'): boolean {
    return auditLevels.indexOf(this.#decision.level) >= auditLevels.indexOf(level)
  }

  recordImpersonation(user: User, constraint: string | undefined): void {
    this.#constraint = constraint
    this.#impersonated = user
  }

  /** As upstream, the first value for a key wins. */
  annotate(key: string, value: string): void {
    if (!Object.hasOwn(this.#annotations, key)) setOwn(this.#annotations, key, value)
  }

  /** Records the request's object, after defaulting and before any mutation. */
  recordRequestObject(object: ApiObject): void {
    const { metadata } = object
    const { name, namespace, uid, resourceVersion } = metadata ?? {}
    for (const [key, value] of Object.entries({ namespace, name, uid, resourceVersion }))
      if (value && this.#objectRef !== undefined) this.#objectRef[key] ||= value
    if (this.isLevelAtLeast('Request')) this.#requestObject ??= this.#snapshot(object)
  }

  /** Records the patch as the client sent it. */
  recordPatch(patch: unknown): void {
    if (this.isLevelAtLeast('Request')) this.#requestObject = structuredClone(patch)
  }

  /** Records that a long-running response has started. */
  recordResponseStart(code: number): void {
    if (this.#isStarted || this.#isComplete) return
    this.#isStarted = true
    this.#response ??= { status: { metadata: {}, code } }
    this.#emit('ResponseStarted')
  }

  recordResponse({ status: code, contentType, body }: HttpReply): void {
    if (this.#isComplete) return
    const shouldParse =
      contentType.startsWith('application/json') && (this.isLevelAtLeast('RequestResponse') || isStatusText(body))
    const object = shouldParse ? tryParse(body) : undefined
    const { kind, apiVersion, ...status } = (object ?? {}) as Partial<Status>
    const isStatus = kind === 'Status' && apiVersion === 'v1'
    const includesObject =
      this.isLevelAtLeast('RequestResponse') && object !== undefined && (isStatus || this.#objectRef !== undefined)
    this.#response = {
      status: isStatus ? { metadata: {}, ...status, code } : { metadata: {}, code },
      ...(includesObject && { object: this.#snapshot(object as ApiObject) })
    }
    this.complete()
  }

  /** Emits the request's final event. */
  complete(): void {
    if (this.#isComplete) return
    this.#isComplete = true
    this.#response ??= { status: { metadata: {}, status: 'Success', message: 'Connection closed early', code: 200 } }
    // As upstream, a request that fails authentication has only the ResponseStarted stage.
    this.#emit(this.#info.user === undefined ? 'ResponseStarted' : 'ResponseComplete')
  }

  #emit(stage: AuditStage): void {
    const { omitStages, level } = this.#decision
    if (omitStages.includes(stage)) return
    const { id, uri, attributes, user, addresses, agent } = this.#info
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
      ...(this.#objectRef && { objectRef: this.#objectRef }),
      ...(response && { responseStatus: response.status }),
      ...(this.#requestObject !== undefined && { requestObject: this.#requestObject }),
      ...(response?.object !== undefined && { responseObject: response.object }),
      requestReceivedTimestamp: formatMicroTime(receivedMs),
      stageTimestamp: formatMicroTime(stage === 'RequestReceived' ? receivedMs : this.#sink.nowMs),
      ...(Object.keys(annotations).length > 0 && { annotations })
    })
  }

  /** Copies the object, so that later mutations do not affect the event. */
  #snapshot(object: ApiObject): unknown {
    const copy = structuredClone(object)
    if (this.#decision.omitManagedFields) removeManagedFields(copy)
    return copy
  }
}

const withoutEmpty = (fields: Readonly<Record<string, string>>): Record<string, string> =>
  Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== ''))

const statusPrefix = '{"kind":"Status"'
const isStatusText = (body: Uint8Array): boolean =>
  decoder.decode(body.subarray(0, statusPrefix.length)) === statusPrefix

function tryParse(body: Uint8Array): unknown {
  try {
    return readJson(decoder.decode(body))
  } catch {
    return undefined
  }
}

interface ObjectOrCollection {
  readonly metadata?: { managedFields?: unknown }
  readonly items?: readonly ObjectOrCollection[]
  readonly rows?: readonly { readonly object?: ObjectOrCollection }[]
}

/** Removes managedFields from an object, from the items of a list and from the rows of a table. */
function removeManagedFields({ metadata, items, rows }: ObjectOrCollection): void {
  if (metadata !== undefined) delete metadata.managedFields
  for (const item of items ?? []) removeManagedFields(item)
  for (const { object } of rows ?? []) if (object !== undefined) removeManagedFields(object)
}
