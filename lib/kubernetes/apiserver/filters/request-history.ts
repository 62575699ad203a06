// The filter that reports resource requests to the cluster's history actor and tracks which requests are open. It does
// nothing if the cluster has no history actor.
//
// Each request is recorded once, when it ends or when its response stream starts. For components, only writes are
// recorded. Their Lease writes are skipped, because they would crowd out everything else.

import { ask, type Flow, type Ref } from '../../../runtime/actor/index.js'
import { toBinaryString } from '../../../runtime/std/index.js'
import type { PolicyRule } from '../../kinds/index.js'
import type { User } from '../authentication/user.js'
import type { AuthorizationAttributes } from '../authorization/authorizer.js'
import type { ServerContext } from '../context/actor-protocol.js'
import type {
  HistoryProtocol,
  OpenRequest,
  RecordedRequest,
  RequestAttributes,
  RequestUser,
  StoredChange
} from '../context/request-history-entry.js'
import { readNameFromBody } from '../request/name-from-body.js'
import { isReadVerb } from '../request/request-info.js'
import type { HistoryRecord } from '../request/resource-request-and-response.js'
import type { Exchange, Filter } from './filter.js'
import type { StartupState } from './hold-until-ready.js'

export function history({ recorder }: { recorder: RequestRecorder | undefined }): Filter {
  if (recorder === undefined) return {}
  return {
    before(exchange) {
      const { incoming, target } = exchange
      if (target.resource !== undefined && incoming.user !== undefined)
        incoming.historyRecord = new RequestRecording(recorder, exchange)
    },
    end: ({ incoming }) => incoming.historyRecord?.complete()
  }
}

const historyTimeoutMs = 10_000

export class RequestRecorder {
  readonly ctx: ServerContext
  readonly loaded: StartupState
  readonly open = new Set<RequestRecording>()
  readonly #historyActor: Ref<HistoryProtocol>
  #unsent: RecordedRequest[] = []

  constructor(ctx: ServerContext, loaded: StartupState, historyActor: Ref<HistoryProtocol>) {
    this.ctx = ctx
    this.loaded = loaded
    this.#historyActor = historyActor
  }

  add(request: RecordedRequest): void {
    this.#unsent.push(request)
  }

  /**
   * Sends the buffered records. Call this after each batch of messages, so that a server crash loses no record of a
   * completed request.
   */
  send(): void {
    if (this.#unsent.length === 0) return
    this.ctx.tell(this.#historyActor, 'add', this.#unsent)
    this.#unsent = []
  }

  /**
   * Returns the requests that are currently open, once the history actor has received all requests that ended earlier.
   */
  *listOpenRequests(): Flow<readonly OpenRequest[]> {
    const open = [...this.open].map(recording => recording.snapshot)
    this.send()
    yield* ask(this.#historyActor, historyTimeoutMs, 'add', [])
    return open
  }
}

type OptionalFields = {
  -readonly [Name in 'denied' | 'granted' | 'fault' | 'generateName']?: NonNullable<RecordedRequest[Name]>
}

class RequestRecording implements HistoryRecord {
  isHeld = false
  pendingWrites = 0
  readonly #recorder: RequestRecorder
  readonly #exchange: Exchange
  readonly #startMs: number
  readonly #changes: StoredChange[] = []
  readonly #optionalFields: OptionalFields = {}
  #name: string | undefined
  #hasResponseStarted = false

  constructor(recorder: RequestRecorder, exchange: Exchange) {
    this.#recorder = recorder
    this.#exchange = exchange
    this.#startMs = recorder.ctx.nowMs
    recorder.open.add(this)
  }

  get snapshot(): OpenRequest {
    const { responseMode, attributes } = this.#exchange
    const isStreaming = this.#hasResponseStarted || (responseMode === 'relay' && attributes.verb === 'watch')
    return Object.assign(this.#describe(), {
      state: this.isHeld ? 'held' : isStreaming ? 'streaming' : 'serving'
    } as const)
  }

  recordName(name = '', generateName = ''): void {
    this.#name = name
    if (name === '' && generateName !== '') this.#optionalFields.generateName = generateName
  }

  recordChange(change: StoredChange): void {
    this.#changes.push(change)
    if (change.type === 'created') this.#name = change.name
  }

  recordDenial(permission: AuthorizationAttributes): void {
    this.#optionalFields.denied = toRecordedAttributes(permission)
  }

  recordGrants(rules: readonly PolicyRule[]): void {
    this.#optionalFields.granted = rules
  }

  recordFault(rule: string): void {
    this.#optionalFields.fault = rule
  }

  recordResponseStarted(code: number): void {
    if (!this.#hasResponseStarted) this.#record(code)
    this.#hasResponseStarted = true
  }

  complete(): void {
    this.#recorder.open.delete(this)
    if (!this.#hasResponseStarted) this.#record(this.#exchange.answer?.reply.status ?? 0)
  }

  /**
   * Callers extend the result with `Object.assign`, because spreading it would give each record a shape of its own in
   * V8.
   */
  #describe(): RequestUser & RequestAttributes {
    const { incoming, attributes } = this.#exchange
    const { name: user, groups } = incoming.user as User
    return { user, groups, ...toRecordedAttributes(attributes) }
  }

  #record(code: number): void {
    const { incoming, attributes, target } = this.#exchange
    const { verb, resource, subresource } = attributes
    if (incoming.isInternal && (isReadVerb(verb) || resource === 'leases')) return
    // The create was rejected before the handler decoded its body, so extract the name here.
    if (verb === 'create' && attributes.name === '' && this.#name === undefined) {
      const { name, generateName } = readNameFromBody(incoming, this.#recorder.loaded.protobuf)
      this.recordName(name, generateName)
    }
    const changes = this.#changes
    const revision = changes.at(-1)?.revision
    const { query } = target
    const outcome: Omit<RecordedRequest, keyof RequestUser | Exclude<keyof RequestAttributes, 'name'>> = {
      name: this.#name ?? attributes.name,
      code,
      changed: revision !== undefined,
      changes,
      ...(revision !== undefined && { revision }),
      // After a 503 the outcome is certain, because that code means that the store did not apply the write.
      ...(this.pendingWrites > 0 && code !== 503 && { uncertain: true }),
      ...this.#optionalFields,
      ...((verb === 'list' || verb === 'watch') && { resourceVersion: query.get('resourceVersion') ?? '' }),
      ...(verb === 'patch' &&
        !incoming.isInternal &&
        toBinaryString(incoming.body).includes('resourceVersion"') && { versioned: true }),
      ...(subresource === 'exec' && { command: query.all('command'), container: query.get('container') ?? '' }),
      tookMs: Math.round(this.#recorder.ctx.nowMs - this.#startMs)
    }
    this.#recorder.add(Object.assign(this.#describe(), outcome))
  }
}

function toRecordedAttributes({
  verb,
  group,
  resource,
  subresource,
  namespace,
  name
}: AuthorizationAttributes): RequestAttributes {
  return { verb, apiGroup: group, resource, subresource, namespace, name }
}
