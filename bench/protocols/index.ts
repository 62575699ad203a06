// Lists the planted bugs that the search benchmark looks for. The file PROTOCOL.ts in this folder exports
// `systemOf(bug)`, which returns the system with that bug, or the correct system if no bug is given. This file imports
// nothing, so Node can load it directly.

export const bugs = [
  { protocol: 'raft', bug: 'vote-not-saved', about: 'A server forgets its vote when it restarts.' },
  {
    protocol: 'raft',
    bug: 'old-term-commit',
    about: 'A leader commits an entry of an earlier term by counting replicas.'
  },
  {
    protocol: 'raft',
    bug: 'stale-append-truncates',
    about: 'A late or duplicated append removes newer entries from the log.'
  },
  { protocol: 'raft', bug: 'stale-vote-counted', about: 'A candidate counts a vote from an earlier term.' },
  { protocol: 'raft', bug: 'ack-before-save', about: 'A follower acknowledges entries before it saves them.' },
  { protocol: 'paxos', bug: 'promise-not-saved', about: 'An acceptor forgets its promise when it restarts.' },
  {
    protocol: 'paxos',
    bug: 'accept-keeps-promise',
    about: 'An acceptor does not raise its promise when it accepts a higher ballot.'
  },
  { protocol: 'paxos', bug: 'ballot-reused', about: 'A proposer uses a ballot again after it restarts.' },
  { protocol: 'paxos', bug: 'stale-promise-counted', about: 'A proposer counts a promise for an earlier ballot.' },
  { protocol: 'paxos', bug: 'duplicate-promise-counted', about: 'A proposer counts one promise twice.' },
  {
    protocol: 'two-phase-commit',
    bug: 'commit-before-save',
    about: 'The coordinator sends a commit before it saves it.'
  },
  {
    protocol: 'two-phase-commit',
    bug: 'vote-before-save',
    about: 'A participant votes yes before it saves that it is prepared.'
  },
  {
    protocol: 'two-phase-commit',
    bug: 'abort-presumed-early',
    about: 'The coordinator presumes abort while it still collects votes.'
  },
  {
    protocol: 'two-phase-commit',
    bug: 'late-prepare',
    about: 'A late duplicate of a prepare reopens a committed transaction.'
  },
  {
    protocol: 'chain',
    bug: 'pending-not-resent',
    about: 'A replica does not send pending updates to its new successor.'
  },
  { protocol: 'chain', bug: 'removed-tail-reads', about: 'A tail that was removed still serves reads.' },
  { protocol: 'chain', bug: 'retry-applied-twice', about: 'The head applies a retried write again.' },
  { protocol: 'chain', bug: 'forward-before-save', about: 'A replica forwards an update before it saves it.' },
  {
    protocol: 'leases',
    bug: 'term-from-response',
    about: 'A client counts its lease from the response instead of the request.'
  },
  {
    protocol: 'leases',
    bug: 'restart-forgets-leases',
    about: 'The server ignores the leases that it granted before a restart.'
  },
  { protocol: 'leases', bug: 'late-release', about: 'A late release ends a newer lease.' },
  {
    protocol: 'leases',
    bug: 'recall-overtakes-grant',
    about: 'A client uses a lease whose recall arrived before the grant.'
  },
  { protocol: 'crdt', bug: 'tag-reused', about: 'A replica sends an operation before it saves its counter.' },
  { protocol: 'crdt', bug: 'remove-overtakes-add', about: 'A remove is applied before the add that it observed.' },
  { protocol: 'crdt', bug: 'applied-twice', about: 'A retransmitted operation is applied again.' }
] as const

export type BugOf<Protocol> = Extract<(typeof bugs)[number], { protocol: Protocol }>['bug']
