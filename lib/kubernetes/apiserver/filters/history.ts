// The filter that reports resource requests to the cluster's history actor and tracks which requests are open. It does
// nothing if the cluster has no history actor.
//
// Each request is recorded once, when it ends or when its response stream starts. For components, only writes are
// recorded. Their Lease writes are skipped, because they would crowd out everything else.

import { ask, type Flow, type Ref } from '../../../runtime/actor/index.js'
import { binaryText } from '../../../runtime/std/index.js'
import type { PolicyRule } from '../../kinds/index.js'
import type { User } from '../authentication/user.js'
import type { Attributes } from '../authorization/authorizer.js'
import type { ServerContext } from '../context/context.js'
import type { Asked, Asker, HistoryProtocol, OpenRequest, RecordedRequest, StoredChange } from '../context/history-entry.js'
import type { HistoryRecord } from '../request/call.js'
import { createdNames } from '../request/created-names.js'
import { isRead } from '../request/request-info.js'
import type { Exchange, Filter } from './filter.js'
import type { Loaded } from './readiness.js'

export function history({ recorder }: { recorder: Recorder | undefined }): Filter {
  if (recorder === undefined) return {}
  return {
    before(exchange) {
      const { incoming, target } = exchange
      if (target.resource !== undefined && incoming.user !== undefined) incoming.record = new Recording(recorder, exchange)
    },
    end: ({ incoming }) => incoming.record?.ends()
  }
}

const keeperTimeoutMs = 10_000

export class Recorder {
  readonly ctx: ServerContext
  readonly loaded: Loaded
  readonly open = new Set<Recording>()
  readonly #keeper: Ref<HistoryProtocol>
  #unsent: RecordedRequest[] = []

  constructor(ctx: ServerContext, loaded: Loaded, keeper: Ref<HistoryProtocol>) {
    this.ctx = ctx
    this.loaded = loaded
    this.#keeper = keeper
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
    this.ctx.tell(this.#keeper, 'add', this.#unsent)
    this.#unsent = []
  }

  /** Returns the requests that are currently open, once the history actor has received all requests that ended earlier. */
  *report(): Flow<readonly OpenRequest[]> {
    const open = [...this.open].map(recording => recording.shown)
    this.send()
    yield* ask(this.#keeper, keeperTimeoutMs, 'add', [])
    return open
  }
}

type Notes = { -readonly [Name in 'denied' | 'granted' | 'fault' | 'generateName']?: NonNullable<RecordedRequest[Name]> }

class Recording implements HistoryRecord {
  isHeld = false
  committing = 0
  readonly #recorder: Recorder
  readonly #exchange: Exchange
  readonly #startMs: number
  readonly #changes: StoredChange[] = []
  readonly #notes: Notes = {}
  #name: string | undefined
  #hasBegun = false

  constructor(recorder: Recorder, exchange: Exchange) {
    this.#recorder = recorder
    this.#exchange = exchange
    this.#startMs = recorder.ctx.nowMs
    recorder.open.add(this)
  }

  get shown(): OpenRequest {
    const { response, attributes } = this.#exchange
    const isStreaming = this.#hasBegun || (response === 'relay' && attributes.verb === 'watch')
    return { ...this.#asker, ...askedOf(attributes), state: this.isHeld ? 'held' : isStreaming ? 'streaming' : 'serving' }
  }

  names(name = '', generateName = ''): void {
    this.#name = name
    if (name === '' && generateName !== '') this.#notes.generateName = generateName
  }

  stored(change: StoredChange): void {
    this.#changes.push(change)
    if (change.type === 'created') this.#name = change.name
  }

  lacks(right: Attributes): void {
    this.#notes.denied = askedOf(right)
  }

  grants(rules: readonly PolicyRule[]): void {
    this.#notes.granted = rules
  }

  hit(rule: string): void {
    this.#notes.fault = rule
  }

  begins(code: number): void {
    if (!this.#hasBegun) this.#record(code)
    this.#hasBegun = true
  }

  ends(): void {
    this.#recorder.open.delete(this)
    if (!this.#hasBegun) this.#record(this.#exchange.answer?.reply.status ?? 0)
  }

  get #asker(): Asker {
    const { name, groups } = this.#exchange.incoming.user as User
    return { user: name, groups }
  }

  #record(code: number): void {
    const { incoming, attributes, target } = this.#exchange
    const { verb, resource, subresource } = attributes
    if (incoming.inside && (isRead(verb) || resource === 'leases')) return
    // The create was rejected before the handler decoded its body, so extract the name here.
    if (verb === 'create' && attributes.name === '' && this.#name === undefined) {
      const { name, generateName } = createdNames(incoming, this.#recorder.loaded.protobuf)
      this.names(name, generateName)
    }
    const changes = this.#changes
    const revision = changes.at(-1)?.revision
    const { query } = target
    this.#recorder.add({
      ...this.#asker,
      ...askedOf(attributes),
      name: this.#name ?? attributes.name,
      code,
      changed: revision !== undefined,
      changes,
      ...(revision !== undefined && { revision }),
      ...(this.committing > 0 && code !== 503 && { uncertain: true }), // A 503 means that the store definitely did not apply the write.
      ...this.#notes,
      ...((verb === 'list' || verb === 'watch') && { resourceVersion: query.get('resourceVersion') ?? '' }),
      ...(verb === 'patch' && !incoming.inside && binaryText(incoming.body).includes('resourceVersion"') && { versioned: true }),
      ...(subresource === 'exec' && { command: query.all('command'), container: query.get('container') ?? '' }),
      tookMs: Math.round(this.#recorder.ctx.nowMs - this.#startMs)
    })
  }
}

function askedOf({ verb, group, resource, subresource, namespace, name }: Attributes): Asked {
  return { verb, apiGroup: group, resource, subresource, namespace, name }
}
