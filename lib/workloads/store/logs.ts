// Samples each member's log at intervals, starting shortly before its last known commit index.

import type { LogFact } from '../../checkers/index.js'
import { ask, type Flow, type Ref, sleep } from '../../runtime/actor/index.js'
import { rootMachine, type World } from '../../runtime/sim/index.js'
import type { StoreMemberProtocol } from '../../store/member/index.js'

const everyMs = 400
const timeoutMs = 300
const againEntries = 4 // Each sample repeats this many earlier entries, so that samples of different logs overlap and can be compared.

export class StoreLogs {
  readonly facts: LogFact[] = []
  readonly #world: World
  readonly #members: readonly string[]

  constructor(world: World, members: readonly string[]) {
    this.#world = world
    this.#members = members
  }

  start(): void {
    for (const [at, member] of this.#members.entries())
      this.#world.newClient(`${rootMachine}/log${at}`).run(() => this.#follow(member as Ref<StoreMemberProtocol>))
  }

  *#follow(member: Ref<StoreMemberProtocol>): Flow<void> {
    let commit = 0
    for (;;) {
      yield* sleep('real', everyMs)
      const answer = yield* ask(member, timeoutMs, 'log', { index: Math.max(1, commit - againEntries) })
      if (!answer.ok) continue
      this.facts.push({ member, atUs: this.#world.timeline.nowUs, ...answer.value })
      commit = answer.value.commit
    }
  }
}
