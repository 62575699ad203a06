// Charges a store member's work to its cores, and makes its clients wait for them.
//
// Raft's messages and ticks never wait. The kernel gives the store its share of the cores, and they need little of it.

import {
  ask,
  Cpu,
  type CpuOptions,
  type Flow,
  type HandlerContext,
  machineOf,
  propagateFailure,
  type Ref,
  sleep,
  unnoticedWorkMs
} from '../../runtime/actor/index.js'
import { unpackedLength } from '../../runtime/std/index.js'
import type { WorkObserver } from '../../store/member/index.js'
import type { Command, Op } from '../../store/mvcc/index.js'
import { costMs, sizeOf } from './cost.js'
import { prices } from './prices.js'

type RequestContext = Pick<HandlerContext<unknown, never, unknown>, 'from' | 'leftMs'> & { readonly self: string }

const registryRoot = '/registry/'
const resourceOf = (key: string): string => key.slice(registryRoot.length, key.indexOf('/', registryRoot.length))

/** The dashboard, backups and checkers only observe the cluster. */
const isTool = (address: string): boolean => machineOf(address) === 'root'

export class StoreWork implements WorkObserver {
  readonly cpu: Cpu

  constructor(ctx: ConstructorParameters<typeof Cpu>[0], options: CpuOptions) {
    this.cpu = new Cpu(ctx, options)
  }

  applied(command: Command): void {
    this.cpu.charge(costMs(prices.storeWrite) + valuesMsOf(command))
  }

  read(client: string, kvs: readonly { readonly key: string; readonly value: Uint8Array }[]): void {
    if (isTool(client)) return
    let workMs = costMs(prices.storeRead)
    for (const { key, value } of kvs)
      workMs += costMs(prices.storeRead, sizeOf(resourceOf(key), unpackedLength(value)), 0)
    this.cpu.charge(workMs)
  }

  /**
   * Returns undefined if a request can be served at once. Otherwise it returns a flow that waits for a core, and then
   * has this member serve the request. `readsMs` is the work of the reads that the request stands for.
   */
  delay(ctx: RequestContext, type: string, body: unknown, readsMs = 0): Flow<never> | undefined {
    if (ctx.from === ctx.self || isTool(ctx.from)) return undefined
    const delayMs = this.cpu.charge(readsMs)
    return delayMs <= unnoticedWorkMs ? undefined : (resend(ctx, delayMs, type, body) as Flow<never>)
  }
}

function* resend({ self, leftMs }: RequestContext, delayMs: number, type: string, body: unknown): Flow<unknown> {
  yield* sleep('monotonic', delayMs)
  const outcome = yield* ask(self as Ref<Record<string, (body: unknown) => unknown>>, leftMs, type, body)
  return outcome.ok ? outcome.value : propagateFailure(outcome.error)
}

/** Returns the part of a write's cost that depends on its values. */
function valuesMsOf(command: Command | Op): number {
  if (command.type === 'put')
    return costMs(prices.storeWrite, sizeOf(resourceOf(command.key), unpackedLength(command.value)), 0)
  return command.type === 'txn' ? command.success.reduce((sum, op) => sum + valuesMsOf(op), 0) : 0
}
