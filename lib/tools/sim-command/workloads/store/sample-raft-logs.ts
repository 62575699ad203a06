// Samples each member's log at intervals, starting shortly before its last known commit index.

import { ask, type Flow, type Ref, sleep } from '../../../../runtime/actor/index.js'
import { rootMachine, type World } from '../../../../runtime/sim/index.js'
import type { StoreMemberProtocol } from '../../../../store/member/index.js'
import type { LogSample } from '../../../checkers/index.js'

const intervalMs = 400
const timeoutMs = 300
/** Each sample repeats this many earlier entries, so that samples of different logs overlap and can be compared. */
const overlapEntries = 4

export class RaftLogSampler {
  readonly samples: LogSample[] = []
  readonly #world: World
  readonly #members: readonly string[]

  constructor(world: World, members: readonly string[]) {
    this.#world = world
    this.#members = members
  }

  start(): void {
    for (const [index, member] of this.#members.entries())
      this.#world.newClient(`${rootMachine}/log${index}`).run(() => this.#poll(member as Ref<StoreMemberProtocol>))
  }

  *#poll(member: Ref<StoreMemberProtocol>): Flow<void> {
    let commit = 0
    for (;;) {
      yield* sleep('monotonic', intervalMs)
      const reply = yield* ask(member, timeoutMs, 'log', { index: Math.max(1, commit - overlapEntries) })
      if (!reply.ok) continue
      this.samples.push({ member, atUs: this.#world.timeline.nowUs, ...reply.value })
      commit = reply.value.commit
    }
  }
}
