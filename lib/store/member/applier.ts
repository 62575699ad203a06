// The applier brings committed entries and the leader's snapshots into the state machine. It also updates the local
// state that derives from them, such as lease deadlines and auth tokens.

import type { Entry, Snapshot } from '../raft/index.js'
import type { Tokens } from './auth/tokens.js'
import type { ResultListener } from './consensus/proposals.js'
import type { MemberContext } from './context.js'
import type { Quota } from './kv/quota.js'
import type { Watches } from './kv/watches.js'
import type { Lessor } from './leases/lessor.js'
import type { ConfigChanges } from './membership/config-changes.js'
import type { SnapshotReceiver } from './snapshots/receiver.js'
import type { Snapshotter } from './snapshots/snapshotter.js'
import type { StateMachine } from './state-machine.js'
import type { WorkObserver } from './work-observer.js'

interface Dependencies {
  readonly stateMachine: StateMachine
  readonly configChanges: Pick<ConfigChanges, 'apply' | 'monitorMembers'>
  readonly lessor: Pick<Lessor, 'promoteIfLeader' | 'handleApplied'>
  readonly quota: Pick<Quota, 'handleAlarmApplied'>
  readonly tokens: Pick<Tokens, 'handleApplied' | 'clear'>
  readonly watches: Pick<Watches, 'handleSnapshotInstalled'>
  readonly snapshotter: Pick<Snapshotter, 'countAppliedBytes' | 'recordSnapshot'>
  readonly snapshotReceiver: Pick<SnapshotReceiver, 'receivedState'>
  readonly work: WorkObserver | undefined
}

export class Applier {
  readonly #deps: Dependencies

  constructor(deps: Dependencies) {
    this.#deps = deps
  }

  /** Applies one committed entry. `onResult` is called after each of its commands, before the next one is applied. */
  applyEntry(ctx: MemberContext, entry: Entry, onResult: ResultListener): void {
    const { stateMachine, configChanges, lessor, quota, tokens, snapshotter, work } = this.#deps
    lessor.promoteIfLeader(ctx, entry.term)
    stateMachine.apply(entry, (proposerId, commandId, result, command) => {
      work?.applied(command)
      lessor.handleApplied(ctx, result)
      if (result.type === 'alarm') quota.handleAlarmApplied()
      else if (result.type === 'auth') tokens.handleApplied(result.change, entry.index, ctx.realMs)
      onResult(ctx, proposerId, commandId, result, stateMachine.mvcc.revision)
    })
    if (entry.kind === 'config') configChanges.apply(ctx, entry)
    snapshotter.countAppliedBytes(entry.data.length)
  }

  /** Replaces the whole state with the leader's snapshot. The receiver has already made its file durable. */
  installSnapshot(ctx: MemberContext, { meta: { index, term } }: Snapshot): void {
    const { stateMachine, configChanges, tokens, watches, snapshotter, snapshotReceiver } = this.#deps
    stateMachine.restore(snapshotReceiver.receivedState(index), index)
    tokens.clear() // A snapshot does not show whose password has changed, so no token can be trusted.
    watches.handleSnapshotInstalled()
    snapshotter.recordSnapshot(index)
    configChanges.monitorMembers(ctx)
    ctx.log('snapshot installed', { index, term, revision: stateMachine.mvcc.revision })
  }
}
