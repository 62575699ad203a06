// The read-only side of Raft. A component that also changes Raft's state lists those methods in its dependencies.

import type { Raft } from '../../raft/index.js'

export type RaftView = Pick<
  Raft,
  | 'term'
  | 'leader'
  | 'isLeader'
  | 'isVoter'
  | 'isInLease'
  | 'membership'
  | 'lastIndex'
  | 'commit'
  | 'lastCommitted'
  | 'uncommittedBytes'
  | 'status'
  | 'lostQuorum'
  | 'entries'
  | 'electionDetails'
>
