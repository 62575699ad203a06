// The messages that a store member accepts. `StoreProtocol` has the requests of ordinary clients. This file adds those
// of other members, of the etcd gateway and of administrators.

import type { CpuProtocol, Stream } from '../../runtime/actor/index.js'
import type { AuthChange, Caller } from '../auth/index.js'
import type { Command } from '../mvcc/index.js'
import type { CommittedPosition, Message } from '../raft/index.js'
import type {
  StoreAlarm,
  StoreAlarmRequest,
  StoreAuthResponse,
  StoreLease,
  StoreLeaseGrant,
  StoreProtocol,
  StoreToken,
  StoreTxnResponse,
  WithStoreCaller
} from '../storage/index.js'
import type { Replacement, ReplacementStep } from './membership/replacement.js'

export interface StoreMemberProtocol extends CpuProtocol, StoreProtocol {
  // Replication and elections

  raft(batch: { readonly messages: readonly Message[] }): void
  /** Ends the member's election timeout at once. The playground sends this. A leader or a learner ignores it. */
  timeOut(): void
  /**
   * Returns the member's term and the end of its log, or a null term if it has lost its data. A starting member uses
   * this to see whether its peers are up.
   */
  currentTerm(): { readonly term: number | null; readonly lastIndex?: number }
  /** Only the leader accepts this request. It responds once the other member leads. */
  transferLeadership(request: { readonly to: string } & OfOperation & WithStoreCaller): object
  /** The supervisor sends this to stop the member gracefully. A leader hands over its leadership before it exits. */
  sigterm(): void

  // Followers forward these requests to the leader. They are never forwarded a second time.

  propose(proposal: Proposal): CommandResponse
  /** The forwarded form of `keepAliveLease`. */
  renewLease(lease: { readonly id: number } & ForwardedUser): { readonly ttlSeconds: number; readonly revision: number }
  /** The forwarded form of `lease`. */
  describeLease(query: { readonly id: number; readonly keys?: boolean } & ForwardedUser): StoreLease
  /** The forwarded form of `alarms` with the action `get`. */
  listAlarms(filter: AlarmFilter): { readonly alarms: readonly StoreAlarm[]; readonly revision: number }
  decideMembers(request: MembershipRequest): StoreMembers

  // Users and roles

  /**
   * Proposes a login or a change of users. A member sends this to itself after it has verified or hashed the password.
   */
  changeAuth(request: { readonly change: AuthChange } & WithStoreCaller): StoreAuthResponse | StoreToken
  /** Checks a caller's access for an actor that works on the caller's behalf. Returns this member's revision. */
  admit(request: { readonly need: RequiredAccess } & WithStoreCaller): { readonly revision: number }

  // Snapshots

  /**
   * Returns a chunk of the snapshot file at `index`, starting at `offset`. At offset 0, a newer snapshot is used if
   * there is one. The request is rejected with `no snapshot` if the file does not exist.
   */
  snapshotPart(request: { readonly index: number; readonly offset: number } & WithStoreCaller): SnapshotChunk
  /** Responds once a snapshot file contains every write that was acknowledged before this request. */
  freshSnapshot(request?: WithStoreCaller): { readonly index: number }
  /** Reports that the sender could not fetch or store this member's snapshot, so Raft may offer it again. */
  snapshotFailed(): void
  /** Reports that this member's snapshot file at `index` has a bad checksum, so it must write another. */
  snapshotDamaged(file: { readonly index: number }): void

  // Membership

  /** Lists all members as the leader sees them. The read is linearizable. */
  members(request?: WithStoreCaller): StoreMembers
  addMember(
    member: { readonly address: string; readonly isLearner: boolean } & OfOperation & WithStoreCaller
  ): StoreMembers
  removeMember(member: { readonly address: string } & OfOperation & WithStoreCaller): StoreMembers
  promoteMember(member: { readonly address: string } & OfOperation & WithStoreCaller): StoreMembers
  /**
   * Takes the next step in adding and removing several members at once, or reports what it waits for. The client
   * repeats the request until the step is `replaced`. Repeating it is always safe.
   */
  replaceMembers(replacement: Replacement & OfOperation & WithStoreCaller): StoreReplacement
  /**
   * Reports that the given committed entry, or an earlier one, removed the receiver. The receiver informs its peers and
   * stops.
   */
  removed(notice: { readonly decided: CommittedPosition }): void
  /** Reports that an entry is committed. A leaving member sends this, because it may be the only one that knows. */
  decided(entry: CommittedPosition): void
  /**
   * A member that has lost its data sends this. The leader demotes it to a learner, which must start from the leader's
   * snapshot at `index` or later. A follower responds with the leader's address.
   */
  rejoin(): { readonly index: number; readonly leaderTerm: number } | { readonly askInstead: string }

  // Disk space

  /** Returns whether the member's disk has space for writes. */
  hasRoom(): boolean
  /** Makes the member refill its disk reserve at once, so that it notices if the disk has filled up. */
  checkRoom(): void
  /** Reports the state of the sender's disk: repeatedly while it is full, and once when it has space again. */
  roomFound(report: { readonly isFull: boolean }): void

  // Maintenance

  /** Returns some log entries from `index` on, for comparing logs. Each has a hash in place of its kind and bytes. */
  log(from: { readonly index: number }): {
    readonly term: number
    readonly isLeader: boolean
    readonly commit: number
    readonly lastIndex: number
    readonly entries: readonly { readonly index: number; readonly term: number; readonly hash: number }[]
  }
  /** Returns this member's own view at once. The request is rejected during recovery. */
  status(request?: WithStoreCaller): StoreStatus
  /** Streams the current leadership status, and then every change of it. */
  standing(): Stream<LeadershipStatus>
}

/** A command on its way to the leader. `by` is the caller, as authenticated by the member that received the request. */
export type Proposal = Command & { readonly by?: Caller; readonly mayUseReserve?: boolean }

/** The response to a client's command. The type of the command determines the variant. */
export type CommandResponse =
  | StoreTxnResponse
  | StoreLeaseGrant
  | { readonly alarms: readonly StoreAlarm[]; readonly revision: number }
  | StoreAuthResponse
  | StoreToken
  | { readonly revision: number }

/** Identifies a caller by name, because the leader may not know the caller's token. */
export interface ForwardedUser {
  /** This is empty for an anonymous client, and absent for one of kabuki's own actors. */
  readonly user?: string
}

/** A request may require any authenticated user, the root role, or permission to read a range of keys. */
export type RequiredAccess = 'user' | 'root' | { readonly key: string; readonly end?: string | undefined }

export type AlarmFilter = Pick<StoreAlarmRequest, 'member' | 'alarm'>

export interface SnapshotChunk {
  /** The snapshot's log index. */
  readonly index: number
  readonly fileBytes: number
  readonly bytes: Uint8Array
}

export interface OfOperation {
  /** The ID under which the cluster's history has the request, if it has it. */
  readonly operation?: string | undefined
}

export type MembershipRequest =
  | { readonly request: 'members'; readonly body: undefined }
  | {
      readonly request: 'addMember'
      readonly body: { readonly address: string; readonly isLearner: boolean } & OfOperation
    }
  | { readonly request: 'removeMember' | 'promoteMember'; readonly body: { readonly address: string } & OfOperation }
  | { readonly request: 'replaceMembers'; readonly body: Replacement & OfOperation }

export interface StoreMember {
  readonly address: string
  readonly isLearner: boolean
  /** Whether this member is the current leader, or the current leader has received a message from it. */
  readonly isStarted: boolean
  /** This is set for a replaced member, which still votes during the short time of joint consensus. */
  readonly isLeaving?: true
}

export interface StoreMembers {
  readonly members: readonly StoreMember[]
  /** The addresses of removed members, which can never be used again. */
  readonly removed: readonly string[]
  readonly revision: number
}

/** The progress of a `replaceMembers` request. */
export interface StoreReplacement extends StoreMembers {
  readonly step: ReplacementStep
  /** The new members that are not voters yet, with how many entries each has and how many the leader has. */
  readonly learning: readonly { readonly address: string; readonly has: number; readonly of: number }[]
}

export interface StoreStatus {
  readonly address: string
  readonly leader: string | null
  readonly term: number
  /** The highest index that this member knows to be committed. */
  readonly raftIndex: number
  readonly appliedIndex: number
  readonly revision: number
  readonly compactRevision: number
  /** The size of all readable versions. The state is held in memory, with no unused space. */
  readonly dbBytes: number
  readonly dbBytesInUse: number
  readonly isLearner: boolean
  /**
   * The raised alarms, and NOSPACE for each full disk. The leader knows about all disks, and a follower about its own.
   */
  readonly alarms: readonly StoreAlarm[]
  readonly errors: readonly string[]
}

/** The member's view of the leadership. The etcd gateway needs it for the header of every response. */
export interface LeadershipStatus {
  readonly term: number
  readonly leader: string | null
  readonly isLearner: boolean
}
