// History: records requests of resources for whoever keeps the cluster's history, and knows which are open. Without a keeper it does nothing.
//
// Guarantee: a request is recorded once: when it ends, or when its stream begins. Of components only writes are, and not those of their Leases,
// which would crowd out all else.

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

  /** To be called after each batch of messages, so that the server's death takes nothing along that it has answered. */
  send(): void {
    if (this.#unsent.length === 0) return
    this.ctx.tell(this.#keeper, 'add', this.#unsent)
    this.#unsent = []
  }

  /** What is open now. It returns when the keeper has all that has ended before. */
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
    // It was refused before its verb had read its body.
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
      ...(this.committing > 0 && code !== 503 && { uncertain: true }), // 503: the store has said that it took nothing.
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
