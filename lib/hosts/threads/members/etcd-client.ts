// The main thread's own connection to an external etcd. It exists before any actor does, and faults do not affect it.

import { setTimeout as sleep } from 'node:timers/promises'
import type { Channel } from '../../../io/grpc/client/index.js'
import { createChannels, toGrpcRejection } from '../../../io/grpc-client/node/port.js'
import { readResource } from '../../../io/resources/node/port.js'
import { failIndefinitely, type Outcome } from '../../../runtime/actor/index.js'
import {
  type MethodDescriptor,
  ProtobufCodec,
  type ProtobufDescriptor,
  parseDescriptor
} from '../../../runtime/protobuf/index.js'
import {
  type EtcdCall,
  type EtcdStorageArgs,
  isKeyField,
  isMemberFailure,
  KeyPrefix,
  requireLeader,
  startTimeoutsMs,
  type VerificationFailure,
  verifyAtStartup
} from '../../../store/etcd-storage/index.js'

/**
 * The request timeout for each etcd member. It is short if another member can be tried, and otherwise equals etcd's own
 * request timeout.
 */
const timeoutsMs = { several: 2_000, sole: 7_000 }
const retryMs = 200
const responseBytesMax = 4 * 2 ** 20

export class EtcdClient {
  readonly prefix: KeyPrefix
  readonly #channels: readonly (readonly [endpoint: string, channel: Channel])[]
  readonly #descriptor: ProtobufDescriptor = parseDescriptor(readResource('etcd.json'))
  readonly #codec = new ProtobufCodec(this.#descriptor, { isKey: isKeyField })
  #endpointIndex = 0
  #isOpen = false

  constructor({ servers, prefix, tls }: EtcdStorageArgs) {
    const channels = createChannels({ endpoints: servers, ...(tls && { tls }) })
    if (typeof channels === 'string') throw new Error(`etcd: ${channels}`)
    this.#channels = [...channels]
    this.prefix = new KeyPrefix(prefix)
  }

  /**
   * Waits until an etcd member is usable, with the same timeouts as the API server's storage. Throws an error with
   * advice for the user.
   */
  async open(signal: AbortSignal, onProgress?: (step: string) => void): Promise<void> {
    signal.addEventListener('abort', () => this.#isOpen || this.close())
    for (let startedMs = performance.now(), tries = 0; ; await sleep(retryMs, undefined, { signal })) {
      const problems: VerificationFailure[] = []
      for (const [at, [endpoint, channel]] of this.#channels.entries()) {
        const startupProblem = await this.#checkEndpoint(endpoint, channel)
        this.#endpointIndex = at
        this.#isOpen = startupProblem === undefined
        if (startupProblem === undefined) return
        signal.throwIfAborted()
        problems.push(startupProblem)
      }
      if (problems.every(({ kind }) => performance.now() - startedMs >= startTimeoutsMs[kind]))
        throw new Error(problems.map(({ problem }) => problem).join('; '))
      if (tries++ === 0) onProgress?.('waiting for etcd')
    }
  }

  /** Tries each etcd member once, so the request must be safe to repeat. Throws if no member can serve it. */
  async call<T>(method: string, request: object, timeoutMs?: number): Promise<T> {
    for (let tries = 1, at = this.#endpointIndex; ; tries++, at = (at + 1) % this.#channels.length) {
      const [endpoint, channel] = this.#channels[at] as [string, Channel]
      const response = await this.#unary<T>(channel, method, request, timeoutMs)
      if (response.ok) this.#endpointIndex = at
      if (response.ok) return response.value
      const isTransient = isMemberFailure(response.error)
      // Drop the connection, because after a partition TCP would back off for longer and longer.
      if (isTransient) channel.disconnect()
      if (!isTransient || tries >= this.#channels.length)
        throw Object.assign(new Error(`etcd at ${endpoint}: ${response.error.detail}`), { isPassing: isTransient })
    }
  }

  close(): void {
    for (const [, channel] of this.#channels) channel.disconnect({ now: true })
  }

  /**
   * Runs the storage's startup checks outside an actor. Their flow only waits for etcd calls, so here each call yields
   * a promise.
   */
  async #checkEndpoint(endpoint: string, channel: Channel): Promise<VerificationFailure | undefined> {
    const unary = (method: string, request: object) => this.#unary(channel, method, request)
    function* call(method: string, request: object): Generator<Promise<unknown>, unknown> {
      return yield unary(method, request)
    }
    const flow = verifyAtStartup(endpoint, call as unknown as EtcdCall, this.prefix)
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
    const call = {
      method,
      message: this.#codec.encode(names.request, request),
      metadata: requireLeader,
      responseBytesMax,
      timeoutMs
    }
    return new Promise(resolve =>
      channel.unary(call, (status, response) => {
        const error = toGrpcRejection(status)
        if (error !== undefined) return resolve({ ok: false, error })
        try {
          resolve({ ok: true, value: this.#codec.decode<T & object>(names.response, response as Uint8Array) })
        } catch (decodeError) {
          resolve({
            ok: false,
            error: failIndefinitely('INTERNAL', `etcd's response cannot be read: ${String(decodeError)}`)
          })
        }
      })
    )
  }
}
