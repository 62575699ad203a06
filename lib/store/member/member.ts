// Creates the components of a store member and connects them.
//
// Each component owns its state, and its `Dependencies` type lists what it may use of the others. A component depends
// only on those that are created before it. Only the store actor holds the whole `Member`.

import { Applier } from './applier.js'
import { AccessControl } from './auth/access-control.js'
import { AuthService } from './auth/auth-service.js'
import { Tokens } from './auth/tokens.js'
import { type MemberConfig, tickMsOf } from './config.js'
import { CommitNotifications } from './consensus/commit-notifications.js'
import { Elections } from './consensus/elections.js'
import { FirstElection } from './consensus/first-election.js'
import { LinearizableReads } from './consensus/linearizable-reads.js'
import type { PeerMonitor } from './consensus/peer-monitor.js'
import { Proposals } from './consensus/proposals.js'
import { RaftInbox } from './consensus/raft-inbox.js'
import { RaftOutbox } from './consensus/raft-outbox.js'
import { Ticker } from './consensus/ticker.js'
import type { MemberContext } from './context.js'
import { BackendCommits } from './disk/backend-commits.js'
import { DiskMonitor } from './disk/disk-monitor.js'
import { FullDisks } from './disk/full-disks.js'
import { Compactor } from './kv/compactor.js'
import { KeyValueService } from './kv/key-value-service.js'
import { Quota } from './kv/quota.js'
import { Watches } from './kv/watches.js'
import { Writes } from './kv/writes.js'
import { LeaseService } from './leases/lease-service.js'
import { Lessor } from './leases/lessor.js'
import { AlarmService } from './maintenance/alarm-service.js'
import { CorruptionChecker } from './maintenance/corruption-checker.js'
import { StatusReporter } from './maintenance/status-reporter.js'
import { ConfigChanges } from './membership/config-changes.js'
import { Placement } from './membership/member-actor-placement.js'
import { MembershipService } from './membership/membership-service.js'
import { Removal } from './membership/removal.js'
import { RaftLoop } from './raft-loop.js'
import type { RecoveredState } from './recovery/recovered-state.js'
import { SnapshotReceiver } from './snapshots/receiver.js'
import { SnapshotSender } from './snapshots/sender.js'
import { Snapshotter } from './snapshots/snapshotter.js'
import type { WorkObserver } from './work-observer.js'

export type Member = Readonly<ReturnType<typeof createMember>>

export function createMember(
  config: MemberConfig,
  recovered: RecoveredState,
  peers: PeerMonitor,
  ctx: Pick<MemberContext, 'nowMs' | 'random'>,
  work?: WorkObserver
) {
  const { raft, stateMachine, log, reserve, proposerId } = recovered
  // etcd's members are separate processes, whose ticks are out of step. Ours start together, and would split more
  // votes.
  const tickPhaseMs = ctx.random() * tickMsOf(config)

  // These components feed Raft with time, messages, writes and reads.
  const ticker = new Ticker(raft, tickMsOf(config), ctx.nowMs - tickPhaseMs)
  const notifications = new CommitNotifications()
  const inbox = new RaftInbox({ raft, reserve })
  const outbox = new RaftOutbox(notifications)
  const proposals = new Proposals({ proposerId, raft, reserve, notifications })
  const configChanges = new ConfigChanges({ proposerId, raft, peers })
  const reads = new LinearizableReads({ raft, stateMachine })

  // These components decide whether a request is accepted.
  const tokens = new Tokens(recovered.lastIndex)
  const access = new AccessControl({ stateMachine, tokens })
  const fullDisks = new FullDisks({ raft, reserve })
  const quota = new Quota({ config, raft, stateMachine, proposals })
  const backend = new BackendCommits()
  const writes = new Writes({ config, raft, stateMachine, access, fullDisks, quota, proposals, backend })
  const alarms = new AlarmService({ raft, stateMachine, access, reads, writes, reserve, fullDisks, quota })

  // These components follow the entries that are applied.
  const watches = new Watches({ stateMachine, access })
  const lessor = new Lessor({ config, raft, stateMachine, proposals })
  const snapshotter = new Snapshotter({ config, raft, stateMachine, log })
  const snapshotReceiver = new SnapshotReceiver({ config, raft, stateMachine, ticker })
  const applier = new Applier({
    stateMachine,
    configChanges,
    lessor,
    quota,
    tokens,
    watches,
    snapshotter,
    snapshotReceiver,
    work
  })

  const elections = new Elections({ config, raft, ticker })
  const history = elections.history.members

  return {
    raft,
    stateMachine,
    reserve,
    backend,
    ticker,
    inbox,
    outbox,
    proposals,
    configChanges,
    access,
    fullDisks,
    writes,
    alarms,
    watches,
    lessor,
    snapshotter,
    snapshotReceiver,
    raftLoop: new RaftLoop({ raft, proposals, configChanges, reads, outbox, log, applier, backend }),
    elections,
    firstElection: new FirstElection({ config, raft, ticker }),
    keyValues: new KeyValueService({ work, config, raft, stateMachine, access, reads, writes, reserve }),
    leases: new LeaseService({ raft, stateMachine, access, reads, writes, lessor }),
    auth: new AuthService({ stateMachine, access, reads, writes }),
    membership: new MembershipService({ raft, stateMachine, reads, configChanges, snapshotter, history }),
    placement: new Placement({ config, raft }),
    removal: new Removal({ config, raft, log, reserve, outbox }),
    snapshotSender: new SnapshotSender({ stateMachine, reads, snapshotter }),
    diskMonitor: new DiskMonitor({ raft, ticker, reserve, inbox }),
    compactor: new Compactor({ config, raft, stateMachine, quota, proposals }),
    corruptionChecker: new CorruptionChecker({ raft, stateMachine, proposals }),
    status: new StatusReporter({ raft, stateMachine, alarms })
  }
}
