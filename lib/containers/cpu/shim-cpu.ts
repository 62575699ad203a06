// The kubelet's side of a node's cores, which sends its requests to the shim.

import type { CpuSettings } from '../../kubernetes/container-environment/index.js'
import type { CpuUsage, ProbeTurn, RuntimeCpu, UsageQuery } from '../../kubernetes/kubelet/index.js'
import { ask, type Context, type Flow, type Ref } from '../../runtime/actor/index.js'
import type { CpuService } from './protocol.js'

const replyTimeoutMs = 1_000

export class ShimCpu implements RuntimeCpu {
  readonly calledIds = new Set<string>()
  readonly #ctx: Pick<Context<unknown, never>, 'tell'>
  readonly #shim: Ref<CpuService>

  constructor(ctx: Pick<Context<unknown, never>, 'tell'>, shim: Ref<CpuService>) {
    this.#ctx = ctx
    this.#shim = shim
  }

  configure(id: string, settings: CpuSettings): void {
    this.#ctx.tell(this.#shim, 'configureCpu', { id, settings })
  }

  *awaitTurn(id: string, timeoutMs: number, isDial: boolean): Flow<ProbeTurn> {
    if (!this.calledIds.has(id)) return {}
    const reply = yield* ask(this.#shim, timeoutMs + replyTimeoutMs, 'awaitTurn', { id, timeoutMs, isDial })
    return reply.ok ? reply.value : {}
  }

  *measure(query: UsageQuery): Flow<CpuUsage | undefined> {
    const reply = yield* ask(this.#shim, replyTimeoutMs, 'measureCpu', query)
    return reply.ok ? reply.value : undefined
  }
}
