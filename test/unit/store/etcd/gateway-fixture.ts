// Runs the etcd gateway in isolation, with a fake store member and a fake gRPC port that the test controls.

import { readFileSync } from 'node:fs'
import { etcd } from '../../../../actors/etcd.js'
import { frameHeaderBytes } from '../../../../lib/io/grpc/index.js'
import type { AnyActor, PortFactory, Sink } from '../../../../lib/runtime/actor/index.js'
import { ProtobufCodec, type ProtobufDescriptor } from '../../../../lib/runtime/protobuf/index.js'
import { TestHost } from '../../kubernetes/apiserver/fixture-actor-host.js'

const descriptorBytes = readFileSync(new URL('../../../../resources/etcd.json', import.meta.url))
const descriptor: ProtobufDescriptor = JSON.parse(descriptorBytes.toString())
const codec = new ProtobufCodec(descriptor, {
  isKey: field => field === 'key' || field === 'rangeEnd' || field === 'keys'
})
export const member = 'control-1/store'
export const storeStatus = (count: number) => ({
  revision: count,
  compactRevision: 0,
  leader: member,
  term: 3,
  alarms: [],
  errors: []
})

interface Watched {
  readonly request: Record<string, unknown>
  readonly sink: Sink<unknown>
}

/** Handlers for the fake store, by message type. They add to or replace the default handlers in `startStore`. */
type StoreHandlers = Record<string, (body: any) => unknown>

export class GatewayFixture {
  readonly host: TestHost
  /** The stream frames that the gateway sent to the fake gRPC port, each with the id of its call. */
  readonly sent: { id: number; message: any; frame: Uint8Array }[] = []
  readonly ended = new Map<number, { code: number; text: string }>()
  readonly responses = new Map<number, any>()
  readonly storeWatches: Watched[] = []
  readonly storeRequests: [type: string, body: unknown][] = []
  /** The large responses that are still in flight, oldest first. Calling an entry completes its delivery. */
  readonly delivering: (() => void)[] = []
  readonly #methods = new Map<number, string>()
  #idLast = 0
  listened: any
  isLearner = false
  leader: string | null = member
  #statusSink: Sink<unknown> | undefined

  constructor(storeHandlers: StoreHandlers = {}, args = {}) {
    const on: AnyActor['on'] = {
      listen: (_ctx: unknown, _state: unknown, options: unknown) => {
        this.listened = options
        return { port: 1 }
      },
      respond: (_ctx: unknown, _state: unknown, { id, frame }: any) => {
        this.responses.set(id, this.#decode(id, frame))
        this.ended.set(id, { code: 0, text: '' })
      },
      deliver: (ctx: any, _state: unknown, { id, frame }: any) => {
        this.ended.set(id, { code: 0, text: `${frame.length} bytes` })
        const deferred = ctx.defer()
        this.delivering.push(() => this.tell(ctx.self, 'delivered', deferred))
        return deferred
      },
      delivered: (ctx: any, _state: unknown, deferred: any) => ctx.reply(deferred, {}),
      send: (_ctx: unknown, _state: unknown, { ids, frame }: any) => {
        for (const id of ids) this.sent.push({ id, message: this.#decode(id, frame), frame })
      },
      finish: (_ctx: unknown, _state: unknown, { id, code, text }: any) => void this.ended.set(id, { code, text })
    }
    const portOf =
      (name: string, handlers: AnyActor['on']): PortFactory =>
      () =>
        ({ name, init: () => null, on: handlers }) as AnyActor
    this.host = new TestHost({
      grpc: portOf('grpc', on),
      resources: portOf('resources', { read: () => new Uint8Array(descriptorBytes) } as never)
    })
    this.startStore(storeHandlers)
    this.host.start('control-1/etcd', etcd, {
      cluster: 'c',
      listen: { address: '127.0.0.1', firstPort: 5000 },
      ...args
    })
  }

  startStore(storeHandlers: StoreHandlers): void {
    const handlers: Record<string, unknown> = {
      status: () => storeStatus(10),
      admit: () => ({ revision: 10 }),
      standing: (ctx: any) => {
        const sink = ctx.stream()
        sink.push({ term: 3, leader: this.leader, isLearner: this.isLearner })
        this.#statusSink = sink
        return sink
      },
      watch: (ctx: any, _state: unknown, request: Record<string, unknown>) => {
        const sink = ctx.stream()
        this.storeWatches.push({ request, sink })
        return sink
      },
      stand: () => void this.#statusSink?.push({ term: 3, leader: this.leader, isLearner: this.isLearner }),
      push: (_ctx: unknown, _state: unknown, { at, batch }: any) => void this.storeWatches[at]?.sink.push(batch),
      end: (_ctx: unknown, _state: unknown, { at, reason }: any) => this.storeWatches[at]?.sink.end(reason)
    }
    for (const [type, handler] of Object.entries(storeHandlers)) {
      handlers[type] = (_ctx: unknown, _state: unknown, body: unknown) => {
        this.storeRequests.push([type, body])
        return handler(body)
      }
    }
    this.host.start(member, { name: 'store', init: () => null, on: handlers })
  }

  tell(to: string, type: string, body: unknown): void {
    this.host.dispatcher.deliver({ kind: 'tell', from: 'test', to, incarnation: 0, id: 0, type, body, count: 0 })
    this.host.scheduleDrain()
  }

  call(
    method: string,
    request: object | null,
    metadata: Record<string, string> = {},
    timeoutMs = Number.POSITIVE_INFINITY,
    client: string | null = null
  ): number {
    const { request: name = '' } = descriptor.methods[`/etcdserverpb.${method}`] ?? {}
    return this.callRaw(method, request === null ? null : codec.encode(name, request), metadata, timeoutMs, client)
  }

  /** Starts a call with a request that is already encoded. */
  callRaw(
    method: string,
    message: Uint8Array | null,
    metadata: Record<string, string> = {},
    timeoutMs = Number.POSITIVE_INFINITY,
    client: string | null = null
  ): number {
    const id = ++this.#idLast
    const path = `/etcdserverpb.${method}`
    this.#methods.set(id, path)
    this.tell('control-1/etcd', 'grpcCall', { id, method: path, message, timeoutMs, metadata, client })
    return id
  }

  message(id: number, request: object): void {
    const { request: name } = descriptor.methods[this.#methods.get(id) as string] as { request: string }
    this.tell('control-1/etcd', 'grpcMessage', { id, message: codec.encode(name, request) })
  }

  async awaitResponse(id: number): Promise<any> {
    await this.until(`call ${id} ends`, () => this.ended.has(id))
    return this.responses.get(id) ?? this.ended.get(id)
  }

  async until(description: string, condition: () => boolean): Promise<void> {
    const byMs = performance.now() + 60_000
    while (!condition()) {
      if (performance.now() > byMs) throw new Error(`never: ${description}`)
      await new Promise(resolve => setImmediate(resolve))
    }
  }

  async ready(): Promise<this> {
    await this.until('the gateway listens', () => this.listened !== undefined)
    const id = this.call('Maintenance/Status', {})
    await this.awaitResponse(id)
    return this
  }

  messagesOf(id: number): any[] {
    return this.sent.filter(entry => entry.id === id).map(({ message }) => message)
  }

  #decode(id: number, frame: Uint8Array): unknown {
    const length = (frame[3] as number) * 256 + (frame[4] as number)
    if (frame[0] !== 0 || (frame.length < 65_536 && length !== frame.length - frameHeaderBytes))
      throw new Error('a frame that is none')
    const { response } = descriptor.methods[this.#methods.get(id) as string] as { response: string }
    return codec.decode(response, frame.subarray(frameHeaderBytes))
  }
}

export const kv = (key: string, modRevision: number) => ({
  key,
  value: Uint8Array.of(modRevision),
  createRevision: 1,
  modRevision,
  version: 1,
  lease: 0
})
