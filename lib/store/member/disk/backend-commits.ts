// Makes a slow disk hold up requests as it does in etcd, which keeps its keys in a second file, the backend.
//
// etcd commits the applied entries to that file every 100 ms, with two syncs. Meanwhile, it neither applies entries nor
// reads keys, although Raft goes on (server/storage/backend). A member here has its keys in memory. So it only waits
// for two syncs, and holds back its responses and watch events for that long.

import { disk } from '../../../io/disk/index.js'
import { ask, type Flow, sleep } from '../../../runtime/actor/index.js'
import { diskTimeoutMs } from '../config.js'
import type { MemberContext } from '../context.js'

const commitIntervalMs = 100
const syncsPerCommit = 2
/** No client could notice the commits of a faster disk, so they are left out. */
const slowSaveMsMin = 10
const pollMs = 10

export class BackendCommits {
  #isActive = false
  #isCommitting = false
  #hasUncommitted = false

  /** Whether a commit is under way or scheduled. */
  get isActive(): boolean {
    return this.#isActive
  }

  get isCommitting(): boolean {
    return this.#isCommitting
  }

  handleApplied(ctx: MemberContext): void {
    if (ctx.lastSaveWaitMs < slowSaveMsMin) return
    this.#hasUncommitted = true
    if (!this.#isActive) ctx.run(this.#commit(ctx))
  }

  *awaitCommit(): Flow<void> {
    while (this.#isCommitting) yield* sleep('monotonic', pollMs)
  }

  *#commit(ctx: MemberContext): Flow<void> {
    this.#isActive = true
    while (this.#hasUncommitted) {
      yield* sleep('monotonic', commitIntervalMs)
      this.#hasUncommitted = false
      this.#isCommitting = true
      for (let sync = 0; sync < syncsPerCommit; sync++) yield* ask(ctx.port(disk), diskTimeoutMs, 'sync')
      this.#isCommitting = false
    }
    this.#isActive = false
  }
}
