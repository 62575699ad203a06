// Runs the etcd gateway in isolation, with a fake store member and a fake gRPC port that the test controls.

import { readFileSync } from 'node:fs'
import { etcd } from '../../../actors/etcd.js'
import { frameHeaderBytes } from '../../../lib/io/grpc/index.js'
import type { AnyActor, PortFactory, Sink } from '../../../lib/runtime/actor/index.js'
import { Codec, type Descriptor } from '../../../lib/runtime/protobuf/index.js'
import { TestHost } from '../../kubernetes/apiserver/fixture-host.js'

const descriptorBytes = readFileSync(new URL('../../../resources/etcd.json', import.meta.url))
const descriptor: Descriptor = JSON.parse(descriptorBytes.toString())
const codec = new Codec(descriptor, { isKey: field => field === 'key' || field === 'rangeEnd' || field === 'keys' })
export const member = 'control-1/store'
export const store = (count: number) => ({ revision: count, compactRevision: 0, leader: member, term: 3, alarms: [], errors: [] })

interface Watched {
  readonly request: Record<string, unknown>
  readonly sink: Sink<unknown>
}

/** The fake store's handlers, by message type. Other message types are unknown to it. */
type Answers = Record<string, (body: any) => unknown>

export class Scene {
  readonly host: TestHost
  /** The stream frames that the gateway sent to the port, each with the id of its call. */
  readonly sent: { id: number; message: any; frame: Uint8Array }[] = []
  readonly ended = new Map<number, { code: number; text: string }>()
  readonly answers = new Map<number, any>()
  readonly watched: Watched[] = []
  readonly asked: [type: string, body: unknown][] = []
  /** The large responses that are still in flight, oldest first. Calling an entry completes its delivery. */
  readonly delivering: (() => void)[] = []
  readonly #methods = new Map<number, string>()
  #idLast = 0
  listened: any
  isLearner = false
  leader: string | null = member
  #standing: Sink<unknown> | undefined

  constructor(answers: Answers = {}) {
    const on: AnyActor['on'] = {
      listen: (_ctx: unknown, _state: unknown, options: unknown) => {
        this.listened = options
        return { port: 1 }
      },
      respond: (_ctx: unknown, _state: unknown, { id, frame }: any) => {
        this.answers.set(id, this.#decode(id, frame))
        this.ended.set(id, { code: 0, text: '' })
      },
      deliver: (ctx: any, _state: unknown, { id, frame }: any) => {
        this.ended.set(id, { code: 0, text: `${frame.length} bytes` })
        const later = ctx.defer()
        this.delivering.push(() => this.tell(ctx.self, 'delivered', later))
        return later
      },
      delivered: (ctx: any, _state: unknown, later: any) => ctx.answer(later, {}),
      send: (_ctx: unknown, _state: unknown, { ids, frame }: any) => {
        for (const id of ids) this.sent.push({ id, message: this.#decode(id, frame), frame })
      },
      finish: (_ctx: unknown, _state: unknown, { id, code, text }: any) => void this.ended.set(id, { code, text })
    }
    const portOf =
      (name: string, its: AnyActor['on']): PortFactory =>
      () =>
        ({ name, init: () => null, on: its }) as AnyActor
    this.host = new TestHost({
      grpc: portOf('grpc', on),
      resources: portOf('resources', { read: () => new Uint8Array(descriptorBytes) } as never)
    })
    this.startStore(answers)
    this.host.start('control-1/etcd', etcd, { cluster: 'c', listen: { address: '127.0.0.1', firstPort: 5000 } })
  }

  startStore(answers: Answers): void {
    const handlers: Record<string, unknown> = {
      status: () => store(10),
      admit: () => ({ revision: 10 }),
      standing: (ctx: any) => {
        const sink = ctx.stream()
        sink.push({ term: 3, leader: this.leader, isLearner: this.isLearner })
        this.#standing = sink
        return sink
      },
      watch: (ctx: any, _state: unknown, request: Record<string, unknown>) => {
        const sink = ctx.stream()
        this.watched.push({ request, sink })
        return sink
      },
      stand: () => void this.#standing?.push({ term: 3, leader: this.leader, isLearner: this.isLearner }),
      push: (_ctx: unknown, _state: unknown, { at, batch }: any) => void this.watched[at]?.sink.push(batch),
      end: (_ctx: unknown, _state: unknown, { at, reason }: any) => this.watched[at]?.sink.end(reason)
    }
    for (const [type, answer] of Object.entries(answers)) {
      handlers[type] = (_ctx: unknown, _state: unknown, body: unknown) => {
        this.asked.push([type, body])
        return answer(body)
      }
    }
    this.host.start(member, { name: 'store', init: () => null, on: handlers })
  }

  tell(to: string, type: string, body: unknown): void {
    this.host.dispatcher.deliver({ kind: 'tell', from: 'test', to, life: 0, id: 0, type, body, count: 0 })
    this.host.posted()
  }

  call(
    method: string,
    request: object | null,
    metadata: Record<string, string> = {},
    timeoutMs = Number.POSITIVE_INFINITY,
    client: string | null = null
  ): number {
    const { request: name = '' } = descriptor.methods[`/etcdserverpb.${method}`] ?? {}
    return this.raw(method, request === null ? null : codec.encode(name, request), metadata, timeoutMs, client)
  }

  /** Starts a call with a request that is already encoded. */
  raw(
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

  async answer(id: number): Promise<any> {
    await this.until(`call ${id} ends`, () => this.ended.has(id))
    return this.answers.get(id) ?? this.ended.get(id)
  }

  async until(what: string, holds: () => boolean): Promise<void> {
    const byMs = performance.now() + 60_000
    while (!holds()) {
      if (performance.now() > byMs) throw new Error(`never: ${what}`)
      await new Promise(resolve => setImmediate(resolve))
    }
  }

  async ready(): Promise<this> {
    await this.until('the gateway listens', () => this.listened !== undefined)
    const id = this.call('Maintenance/Status', {})
    await this.answer(id)
    return this
  }

  of(id: number): any[] {
    return this.sent.filter(one => one.id === id).map(({ message }) => message)
  }

  #decode(id: number, frame: Uint8Array): unknown {
    const length = (frame[3] as number) * 256 + (frame[4] as number)
    if (frame[0] !== 0 || (frame.length < 65_536 && length !== frame.length - frameHeaderBytes)) throw new Error('a frame that is none')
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
