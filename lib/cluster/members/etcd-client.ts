// The main thread's own connection to an external etcd. It exists before any actor does, and faults do not affect it.

import { setTimeout as sleep } from 'node:timers/promises'
import type { Channel } from '../../io/grpc/client/index.js'
import { channelsOf, refusalOf } from '../../io/grpc-client/node/port.js'
import { readResource } from '../../io/resources/node/port.js'
import { doubt, type Outcome } from '../../runtime/actor/index.js'
import { Codec, type Descriptor, descriptorOf, type MethodDescriptor } from '../../runtime/protobuf/index.js'
import {
  type EtcdCall,
  type EtcdStorageArgs,
  isKey,
  isOfMember,
  KeyPrefix,
  requireLeader,
  startPatienceMs,
  type Trouble,
  troubleAtStart
} from '../../store/etcd-storage/index.js'

/**
 * The request timeout for each etcd member. It is short if another member can be tried, and otherwise equals etcd's own
 * request timeout.
 */
const timeoutsMs = { several: 2_000, sole: 7_000 }
const retryMs = 200
const answerBytesMax = 4 * 2 ** 20

export class EtcdClient {
  readonly prefix: KeyPrefix
  readonly #channels: readonly (readonly [endpoint: string, channel: Channel])[]
  readonly #descriptor: Descriptor = descriptorOf(readResource('etcd.json'))
  readonly #codec = new Codec(this.#descriptor, { isKey })
  #at = 0
  #isOpen = false

  constructor({ servers, prefix, tls }: EtcdStorageArgs) {
    const channels = channelsOf({ endpoints: servers, ...(tls && { tls }) })
    if (typeof channels === 'string') throw new Error(`etcd: ${channels}`)
    this.#channels = [...channels]
    this.prefix = new KeyPrefix(prefix)
  }

  /**
   * Waits until an etcd member is usable, with the same timeouts as the API server's storage. Throws an error with
   * advice for the user.
   */
  async open(signal: AbortSignal, tell?: (step: string) => void): Promise<void> {
    signal.addEventListener('abort', () => this.#isOpen || this.close())
    for (let startedMs = performance.now(), tries = 0; ; await sleep(retryMs, undefined, { signal })) {
      const troubles: Trouble[] = []
      for (const [at, [endpoint, channel]] of this.#channels.entries()) {
        const trouble = await this.#troubleOf(endpoint, channel)
        this.#at = at
        this.#isOpen = trouble === undefined
        if (trouble === undefined) return
        signal.throwIfAborted()
        troubles.push(trouble)
      }
      if (troubles.every(({ kind }) => performance.now() - startedMs >= startPatienceMs[kind]))
        throw new Error(troubles.map(({ problem }) => problem).join('; '))
      if (tries++ === 0) tell?.('waiting for etcd')
    }
  }

  /** Tries each etcd member once, so the request must be safe to repeat. Throws if no member can serve it. */
  async call<T>(method: string, request: object, timeoutMs?: number): Promise<T> {
    for (let tries = 1, at = this.#at; ; tries++, at = (at + 1) % this.#channels.length) {
      const [endpoint, channel] = this.#channels[at] as [string, Channel]
      const answer = await this.#unary<T>(channel, method, request, timeoutMs)
      if (answer.ok) this.#at = at
      if (answer.ok) return answer.value
      const isPassing = isOfMember(answer.error)
      if (isPassing) channel.disconnect() // Drop the connection, because after a partition TCP would back off for longer and longer.
      if (!isPassing || tries >= this.#channels.length)
        throw Object.assign(new Error(`etcd at ${endpoint}: ${answer.error.detail}`), { isPassing })
    }
  }

  close(): void {
    for (const [, channel] of this.#channels) channel.disconnect({ now: true })
  }

  /** Runs the storage's startup checks outside an actor. Their flow only waits for etcd calls, so here each call yields a promise. */
  async #troubleOf(endpoint: string, channel: Channel): Promise<Trouble | undefined> {
    const unary = (method: string, request: object) => this.#unary(channel, method, request)
    function* call(method: string, request: object): Generator<Promise<unknown>, unknown> {
      return yield unary(method, request)
    }
    const flow = troubleAtStart(endpoint, call as unknown as EtcdCall, this.prefix)
    let step = flow.next()
    while (step.done !== true) step = flow.next((await step.value) as never)
    return step.value
  }

  #unary<T>(
    channel: Channel,
    method: string,
    request: object,
    timeoutMs = timeoutsMs[this.#channels.length > 1 ? 'several' : 'sole']
  ): Promise<Outcome<T>> {
    const names = this.#descriptor.methods[method] as MethodDescriptor
    const sent = { method, message: this.#codec.encode(names.request, request), metadata: requireLeader, answerBytesMax, timeoutMs }
    return new Promise(resolve =>
      channel.unary(sent, (ending, answer) => {
        const error = refusalOf(ending)
        if (error !== undefined) return resolve({ ok: false, error })
        try {
          resolve({ ok: true, value: this.#codec.decode<T & object>(names.response, answer as Uint8Array) })
        } catch (fault) {
          resolve({ ok: false, error: doubt('INTERNAL', `etcd's response cannot be read: ${String(fault)}`) })
        }
      })
    )
  }
}
