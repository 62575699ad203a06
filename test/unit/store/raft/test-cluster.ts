// A cluster of Raft members whose network and disks are plain arrays. A test advances it one event at a time, and
// Raft's safety properties are checked after every event.
//
// Messages that a member may send before its save leave at once. The others leave when the save finishes, which the
// test controls if `asyncSave` is set. After a crash, the disk keeps a prefix of the unfinished save, whose length the
// test chooses.

import { assert } from '../../../../lib/runtime/std/index.js'
import {
  type CommittedPosition,
  type Entry,
  type HardState,
  initialMembership,
  isVoterOf,
  type Membership,
  type Message,
  membersOf,
  type ProposedChange,
  Raft,
  type RaftLimits,
  type Ready,
  type SnapshotMeta
} from '../../../../lib/store/raft/index.js'

export interface FakeDisk {
  hardState: HardState
  entries: Entry[] // The entries start right after the snapshot, unless a tail of older entries was kept.
  snapshot: SnapshotMeta | null
}

export interface TestMember {
  readonly id: string
  disk: FakeDisk
  raft: Raft | null // Null while crashed.
  saving: Ready | null
  applied: number
  membership: Membership // The membership that the member's Raft instance last reported.
  isRemoved: boolean // The member has learned that it was removed, and has stopped permanently.
  hasLostDisk: boolean // The member's disk lost synced data. It does not take part until it has rejoined.
  lostDisk: FakeDisk | null // The contents of the disk before it was lost.
  commit: number
  reads: Map<number, number> // Maps each read context to the last acknowledged index when the read started.
  ledTerm: number
  ledLast: number
}

export interface RaftTestClusterOptions {
  readonly size: number
  readonly spares?: number // The number of extra servers that run but are not members until they are added.
  readonly limits?: Partial<RaftLimits>
  readonly random: (id: string) => () => number
  readonly asyncSave?: boolean // The test finishes saves itself.
  /**
   * If set, a removed member stops permanently, as in the real store, once it applies its removal or contacts a member
   * that has.
   */
  readonly leaves?: boolean
}

const decoder = new TextDecoder()

export class RaftTestCluster {
  readonly members: TestMember[]
  readonly ids: string[]
  readonly network: Message[] = []
  readonly cut = new Set<string>() // The links that are cut, each written as 'a>b'.
  readonly readResults = new Map<number, number>() // Maps each completed read's context to its read index.
  readonly lostReads = new Set<number>()
  /** Every entry that any member has applied, in index order. The safety checks compare against this list. */
  readonly committed: Entry[] = []
  readonly #options: RaftTestClusterOptions
  readonly #initialMembership: Membership
  readonly #leaders = new Map<number, string>()
  readonly #votes = new Map<string, string>()
  readonly #seenEntries = new Map<string, { data: string; prevTerm: number | undefined }>()
  /** The committed memberships, oldest first, each with the index of its change. */
  readonly memberships: { readonly index: number; readonly membership: Membership }[]
  #lastDecidingMembership: Membership // The membership under which the last election or commit was decided.
  readonly #intersectionCache = new Map<string, boolean>()
  readonly #departureNotices = new Map<
    string,
    { readonly members: readonly string[]; readonly decided: CommittedPosition }
  >()
  rejoined = 0
  #rejoining = new Map<string, { readonly leader: string; readonly term: number; readonly index: number }>()

  constructor(options: RaftTestClusterOptions) {
    this.#options = options
    const { size, spares = 0 } = options
    this.ids = Array.from({ length: size + spares }, (_, i) => String.fromCharCode(97 + i))
    this.#initialMembership = initialMembership(this.ids.slice(0, size))
    this.memberships = [{ index: 0, membership: this.#initialMembership }]
    this.#lastDecidingMembership = this.#initialMembership
    this.members = this.ids.map(id => ({
      id,
      disk: { hardState: { term: 0, vote: null, commit: 0 }, entries: [], snapshot: null },
      raft: null,
      saving: null,
      applied: 0,
      membership: this.#initialMembership,
      isRemoved: false,
      hasLostDisk: false,
      lostDisk: null,
      commit: 0,
      reads: new Map(),
      ledTerm: 0,
      ledLast: 0
    }))
    for (const { id } of this.members) this.restart(id)
  }

  member(id: string): TestMember {
    const found = this.members.find(member => member.id === id)
    assert(found !== undefined, 'a member of the test', { id })
    return found
  }

  raft(id: string): Raft {
    const { raft } = this.member(id)
    assert(raft !== null, 'the member is up', { id })
    return raft
  }

  get leaders(): string[] {
    return this.members.filter(member => member.raft?.isLeader).map(member => member.id)
  }

  get acknowledged(): number {
    return this.committed.length
  }

  get membership(): Membership {
    return (this.memberships.at(-1) as { membership: Membership }).membership
  }

  /** The index of the last membership change. */
  get changedAt(): number {
    return (this.memberships.at(-1) as { index: number }).index
  }

  restart(id: string): void {
    const member = this.member(id)
    if (member.hasLostDisk || member.isRemoved) return
    const { disk } = member
    const recovered = { hardState: disk.hardState, entries: [...disk.entries], snapshot: disk.snapshot }
    member.applied = disk.snapshot?.index ?? 0
    const { limits, random } = this.#options
    const config = {
      ...limits,
      id,
      membership: this.#initialMembership,
      random: random(id)
    }
    const isNew = disk.hardState.term === 0 && disk.entries.length === 0 && disk.snapshot === null
    member.raft = new Raft(config, isNew ? null : recovered, member.applied)
    member.membership = member.raft.membership
    member.commit = 0
  }

  /** Wipes the member's disk. Its earlier votes and acknowledgements still count in the safety checks. */
  loseDisk(id: string): void {
    this.crash(id)
    const member = this.member(id)
    member.lostDisk = member.disk
    member.disk = { hardState: { term: 0, vote: null, commit: 0 }, entries: [], snapshot: null }
    member.hasLostDisk = true
  }

  /**
   * Rejoins a member that lost its disk, as the real store does (docs/reference/store.md). The member asks to be
   * demoted, and then restarts from the leader's state. Call this repeatedly until it has rejoined.
   */
  rejoin(id: string, leader: string): void {
    const member = this.member(id)
    const { raft, applied } = this.member(leader)
    if (!member.hasLostDisk || raft === null || !raft.isLeader) return
    const pending = this.#rejoining.get(id)
    if (pending === undefined || pending.leader !== leader || pending.term !== raft.term) {
      this.act(leader, raft => {
        const proposed = raft.proposeChange({ kind: 'demote', member: id })
        if (proposed.accepted) this.#rejoining.set(id, { leader, term: proposed.term, index: proposed.index })
      })
    } else if (applied >= pending.index && this.member(leader).saving === null) {
      this.#rejoining.delete(id)
      const snapshot = raft.snapshotMeta(applied)
      member.disk = { hardState: { term: raft.term, vote: leader, commit: snapshot.index }, entries: [], snapshot }
      member.hasLostDisk = false
      this.rejoined++
      this.restart(id)
    }
  }

  /** Whether a membership change may be in progress. */
  get isChanging(): boolean {
    if (this.membership.outgoing !== undefined) return true
    const open = ({ index, kind }: Entry): boolean => kind === 'config' && index > this.committed.length
    return (
      this.members.some(
        ({ disk, raft }) => disk.entries.some(open) || (raft?.entries(this.committed.length + 1, 1e9) ?? []).some(open)
      ) || this.network.some(message => message.type === 'append' && message.entries.some(open))
    )
  }

  /** Proposes a membership change. Returns false if it is rejected. */
  change(id: string, change: ProposedChange): boolean {
    let accepted = false
    this.act(id, raft => {
      accepted = raft.proposeChange(change).accepted
    })
    return accepted
  }

  /** `durableRecords` is the number of records of the unfinished save that reached the disk. */
  crash(id: string, durableRecords = 0): void {
    const member = this.member(id)
    if (member.saving !== null) this.#write(member, member.saving, durableRecords)
    member.raft = null
    member.saving = null
    member.reads.clear()
  }

  /** Applies an input to the member's Raft instance, and processes the resulting output. */
  act(id: string, input: (raft: Raft) => void): void {
    const member = this.member(id)
    if (member.raft === null) return
    input(member.raft)
    this.pump(id)
  }

  pump(id: string): void {
    const member = this.member(id)
    while (member.raft !== null && member.saving === null && member.raft.hasReady()) {
      const ready = member.raft.ready()
      this.#checkLeader(member)
      member.saving = ready
      for (const message of ready.messagesBeforeSave) this.#send(message)
      if (this.#options.asyncSave) return
      this.#finish(member)
    }
    this.#checkLeader(member)
  }

  finishSave(id: string): void {
    const member = this.member(id)
    if (member.saving === null) return
    this.#finish(member)
    this.pump(id)
  }

  /** Finishes the member's saves until it has nothing left to save. */
  finishSaves(id: string): void {
    this.pump(id)
    while (this.member(id).saving !== null) this.finishSave(id)
  }

  tick(id: string, times = 1): void {
    for (let i = 0; i < times; i++) this.act(id, tickOnce)
    if (this.member(id).raft?.needsSnapshot === true) this.compact(id)
  }

  propose(id: string, text: string): boolean {
    let accepted = false
    this.act(id, raft => {
      accepted = raft.propose(new TextEncoder().encode(text)).accepted
    })
    return accepted
  }

  /** Starts the reads in one batch. Returns false if any is rejected. */
  read(id: string, ...contexts: number[]): boolean {
    const member = this.member(id)
    let accepted = member.raft !== null
    this.act(id, raft => {
      for (const context of contexts) {
        member.reads.set(context, this.acknowledged)
        accepted = raft.readIndex(context).accepted && accepted
      }
    })
    return accepted
  }

  /**
   * Delivers the message at index `at` of the network, unless its link is cut. The message is removed from the network
   * unless `again` is set.
   */
  deliver(at: number, again = false): void {
    const message = this.network[at]
    if (message === undefined) return
    if (!again) this.network.splice(at, 1)
    if (this.cut.has(`${message.from}>${message.to}`)) return
    const { raft, membership } = this.member(message.to)
    if (this.#options.leaves === true && raft !== null && membership.removed.includes(message.from))
      this.#leave(this.member(message.from))
    else this.act(message.to, raft => raft.step(message))
  }

  /** Delivers messages in order until the network is empty. */
  settle(): void {
    for (let i = 0; this.network.length > 0; i++) {
      assert(i < 100_000, 'the network falls silent')
      this.deliver(0)
      if (this.#options.asyncSave) for (const id of this.ids) this.finishSaves(id)
    }
  }

  /** Advances time for all running members, delivering all messages after each tick. */
  advanceTicks(ticks: number): void {
    for (let i = 0; i < ticks; i++) {
      for (const id of this.ids) this.tick(id)
      this.settle()
    }
  }

  isolate(id: string): void {
    for (const other of this.ids) this.disconnect(id, other)
  }

  disconnect(a: string, b: string): void {
    this.cut.add(`${a}>${b}`)
    this.cut.add(`${b}>${a}`)
  }

  heal(): void {
    this.cut.clear()
  }

  /** Takes a snapshot of the member's applied state and compacts its log. */
  compact(id: string): void {
    const member = this.member(id)
    if (member.raft === null || member.applied === 0 || member.saving !== null) return
    if (member.applied <= (member.disk.snapshot?.index ?? 0)) return
    const meta = member.raft.snapshotMeta(member.applied)
    member.disk.snapshot = meta
    member.disk.entries = member.disk.entries.filter(entry => entry.index > meta.index)
    member.raft.compact(meta)
  }

  #finish(member: TestMember): void {
    const ready = member.saving
    assert(ready !== null && member.raft !== null, 'a save is under way')
    this.#write(member, ready, Number.POSITIVE_INFINITY)
    member.saving = null
    for (const message of ready.messagesAfterSave) this.#send(message)
    if (ready.snapshot !== null) {
      const { index, term } = ready.snapshot.meta
      assert(index > member.applied, 'a snapshot moves the state machine forward', { id: member.id, index })
      assert(this.committed[index - 1]?.term === term, 'State machine safety: a snapshot is of what was applied', {
        index
      })
      const { membership } = ready.snapshot.meta
      const expected = this.memberships.findLast(change => change.index <= index)?.membership
      assert(same(membership, expected), 'A snapshot has the membership of its index', { index })
      member.applied = index
      member.membership = membership
    }
    for (const entry of ready.committed) this.#apply(member, entry)
    for (const { index, contexts } of ready.readStates)
      for (const context of contexts) this.#completeRead(member, context, index)
    for (const context of ready.readsLost) {
      this.lostReads.add(context)
      member.reads.delete(context)
    }
    member.raft.saved()
    if (this.#options.leaves === true && member.membership.removed.includes(member.id)) this.#leave(member)
  }

  #leave(member: TestMember): void {
    this.#recordDepartureNotice(member)
    this.crash(member.id)
    member.isRemoved = true
  }

  /**
   * Records the departing member's last committed entry. A removed member sends this to its former peers each time it
   * starts.
   */
  #recordDepartureNotice({ raft, membership, id }: TestMember): void {
    if (raft === null) return
    this.#departureNotices.set(id, { members: membersOf(membership), decided: raft.lastCommitted })
  }

  deliverDepartureNotices(): void {
    for (const { members, decided } of this.#departureNotices.values())
      for (const id of members) this.act(id, raft => raft.learnCommitted(decided))
  }

  #write(member: TestMember, ready: Ready, records: number): void {
    const { disk } = member
    let remaining = records
    if (ready.snapshot !== null && remaining-- > 0) {
      disk.snapshot = ready.snapshot.meta
      disk.entries = []
    }
    for (const entry of ready.entries) {
      if (remaining-- <= 0) break
      const first = disk.entries[0]?.index ?? (disk.snapshot?.index ?? 0) + 1
      assert(entry.index - first <= disk.entries.length, 'the saved log has no gap', {
        id: member.id,
        index: entry.index
      })
      this.#checkMatching(disk, entry, first)
      disk.entries.length = entry.index - first
      disk.entries.push(entry)
    }
    if (ready.hardState !== null && remaining-- > 0) disk.hardState = ready.hardState
  }

  #send(message: Message): void {
    assert(message.to !== message.from, 'nobody talks to itself')
    if (message.type === 'vote' || (message.type === 'voteResponse' && message.granted)) {
      const key = `${message.term} ${message.from}`
      const vote = message.type === 'vote' ? message.from : message.to
      const before = this.#votes.get(key)
      assert(before === undefined || before === vote, 'A member votes once a term', { key, before, vote })
      this.#votes.set(key, vote)
    }
    this.network.push(message)
  }

  #apply(member: TestMember, entry: Entry): void {
    assert(entry.index === member.applied + 1, 'State machine safety: applied in order, without gap', {
      id: member.id,
      index: entry.index
    })
    member.applied = entry.index
    if (entry.kind === 'config') member.membership = (member.raft as Raft).applyChange(entry).membership
    const before = this.committed[entry.index - 1]
    if (before !== undefined) {
      const same = before.term === entry.term && decoder.decode(before.data) === decoder.decode(entry.data)
      assert(same, 'State machine safety: one entry an index', {
        id: member.id,
        index: entry.index,
        term: entry.term,
        before: before.term
      })
      return
    }
    this.committed[entry.index - 1] = entry
    // The quorum depends on the membership that the leader had applied, which may be one change behind the latest.
    const holders = this.members
      .filter(({ disk, lostDisk }) => hasEntry(disk, entry) || hasEntry(lostDisk, entry))
      .map(({ id }) => id)
    const held = this.memberships.slice(-2).some(({ membership }) => isQuorum(membership, holders))
    assert(held, 'Durability: what is applied is on the disks of a majority', { index: entry.index })
    if (entry.kind === 'config') this.memberships.push({ index: entry.index, membership: member.membership })
  }

  #completeRead(member: TestMember, context: number, index: number): void {
    const floor = member.reads.get(context)
    if (floor === undefined) return // The read began before a restart.
    assert(index >= floor, 'Linearizable reads: a read sees what was acknowledged before it', {
      id: member.id,
      index,
      floor
    })
    member.reads.delete(context)
    this.readResults.set(context, index)
  }

  /**
   * Checks the Log Matching property by induction: an index and a term identify one entry, which has one predecessor.
   */
  #checkMatching(disk: FakeDisk, entry: Entry, first: number): void {
    const before = entry.index - 1
    const prevTerm =
      before >= first
        ? disk.entries[before - first]?.term
        : before === disk.snapshot?.index
          ? disk.snapshot.term
          : undefined
    const data = decoder.decode(entry.data)
    const key = `${entry.index} ${entry.term}`
    const seen = this.#seenEntries.get(key)
    if (seen === undefined) this.#seenEntries.set(key, { data, prevTerm })
    else {
      const same =
        seen.data === data && (seen.prevTerm === prevTerm || seen.prevTerm === undefined || prevTerm === undefined)
      assert(same, 'Log matching: one entry per index and term, one history before it', { key })
    }
  }

  /** Checks that the quorums of any two consecutive elections or commits share a member. */
  #checkDecision({ id, raft }: TestMember): void {
    const { membership } = raft as Raft
    assert(isVoterOf(membership, id), 'Only a voter decides', { id })
    const [now, before] = [votersText(membership), votersText(this.#lastDecidingMembership)]
    const key = `${now} after ${before}`
    const shared = this.#intersectionCache.get(key) ?? quorumsIntersect(membership, this.#lastDecidingMembership)
    this.#intersectionCache.set(key, shared)
    assert(shared, 'Two disjoint majorities never decide', { id, voters: now, before })
    this.#lastDecidingMembership = membership
  }

  #checkLeader(member: TestMember): void {
    const { raft } = member
    if (raft === null) return
    const { term, lastIndex, saved, commit } = raft.status()
    const before = member.commit
    member.commit = commit
    assert(saved <= lastIndex, 'What is saved is in the log', { id: member.id, saved, lastIndex })
    if (!raft.isLeader) return
    if (member.ledTerm !== term) {
      const other = this.#leaders.get(term)
      assert(other === undefined || other === member.id, 'Election safety: one leader a term', {
        term,
        other,
        id: member.id
      })
      this.#leaders.set(term, member.id)
      this.#checkCompleteness(member)
      this.#checkDecision(member)
      member.ledTerm = term
      member.ledLast = lastIndex
    } else if (commit > before) this.#checkDecision(member)
    assert(lastIndex >= member.ledLast, 'Leader append-only: its log does not shrink', { id: member.id })
    member.ledLast = lastIndex
  }

  /**
   * Checks that a new leader has every committed entry. We can look at its disk, which holds its whole log except for
   * the first entry of its own term.
   */
  #checkCompleteness({ id, disk }: TestMember): void {
    for (const entry of this.committed.slice(disk.snapshot?.index ?? 0)) {
      assert(hasEntry(disk, entry), 'Leader completeness: a new leader has all that was committed', {
        id,
        index: entry.index
      })
    }
  }
}

const votersText = ({ voters, outgoing }: Membership): string =>
  outgoing === undefined ? voters.join(' ') : `${voters.join(' ')} and ${outgoing.join(' ')}`

/**
 * The definition of a quorum (Raft §6): more than half of the voters, and in a joint configuration more than half of
 * both the old and the new voters.
 */
export const isQuorum = ({ voters, outgoing = voters }: Membership, agreeing: readonly string[]): boolean =>
  [voters, outgoing].every(list => list.filter(voter => agreeing.includes(voter)).length * 2 > list.length)

/** Returns whether every quorum of `a` shares a member with every quorum of `b`, by trying all subsets. */
export function quorumsIntersect(a: Membership, b: Membership): boolean {
  const all = [...new Set([a, b].flatMap(({ voters, outgoing = [] }) => [...voters, ...outgoing]))]
  for (let code = 0; code < 2 ** all.length; code++) {
    const inside = all.filter((_, at) => (code >> at) & 1)
    if (
      isQuorum(a, inside) &&
      isQuorum(
        b,
        all.filter(member => !inside.includes(member))
      )
    )
      return false
  }
  return true
}

const same = (a: Membership, b: Membership | undefined): boolean => JSON.stringify(a) === JSON.stringify(b)

function hasEntry(disk: FakeDisk | null, entry: Entry): boolean {
  if (disk === null) return false
  if (disk.snapshot !== null && entry.index <= disk.snapshot.index) return true
  const first = disk.entries[0]?.index
  return first !== undefined && disk.entries[entry.index - first]?.term === entry.term
}

/**
 * Ticks once, and checks that a tick that Raft declared idle really has no effect, so that a caller can safely sleep
 * through it.
 */
function tickOnce(raft: Raft): void {
  const { idleTicks } = raft
  const before = idleTicks > 0 ? raft.status() : undefined
  const had = raft.hasReady()
  raft.tick()
  if (before === undefined) return
  const { role, term, leader } = raft.status()
  assert(
    raft.hasReady() === had && role === before.role && term === before.term && leader === before.leader,
    'a quiet tick does nothing'
  )
  assert(raft.idleTicks === idleTicks - 1 || idleTicks === Number.POSITIVE_INFINITY, 'quiet ticks are counted', {
    quietTicks: idleTicks
  })
}
