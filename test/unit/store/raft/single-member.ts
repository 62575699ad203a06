// Runs a single Raft member. The test plays all other members, one message at a time.

import {
  type Entry,
  encodeChange,
  type HardState,
  initialMembership,
  type JointChange,
  type MembershipChange,
  type Message,
  type PersistedRaftState,
  Raft,
  type RaftLimits
} from '../../../../lib/store/raft/index.js'

export type MessageOfType<T extends Message['type']> = Message & { readonly type: T }
export const voters = ['a', 'b', 'c', 'd', 'e']
export const encoder = new TextEncoder()
export const entry = (index: number, term: number, data = `${index}`): Entry => ({
  index,
  term,
  kind: 'normal',
  data: encoder.encode(data)
})

/** Builds a log from the terms of its entries, such as `1 1 2`, starting at index 1. */
export const log = (terms: string): Entry[] =>
  terms
    .split(' ')
    .filter(term => term !== '')
    .map((term, at) => entry(at + 1, Number(term)))

/** One Raft member, whose saves complete immediately. */
export class SingleMember {
  readonly raft: Raft
  readonly sent: Message[] = []
  readonly saved: { hardState: HardState | null; entries: readonly Entry[] }[] = []
  readonly applied: Entry[] = []
  readonly reads: number[] = []

  constructor(state: Partial<HardState> & { log?: string } = {}, limits: Partial<RaftLimits> = {}) {
    const { log: terms = '', ...hardState } = state
    const recovered: PersistedRaftState = {
      hardState: { term: 0, vote: null, commit: 0, ...hardState },
      entries: log(terms),
      snapshot: null
    }
    this.raft = new Raft({ id: 'a', membership: initialMembership(voters), random: () => 0, ...limits }, recovered)
  }

  /** Processes all pending output: sends the messages, saves the state and applies the committed entries. */
  processReady(): this {
    while (this.raft.hasReady()) {
      const ready = this.raft.ready()
      this.sent.push(...ready.messagesBeforeSave)
      this.saved.push({ hardState: ready.hardState, entries: ready.entries })
      this.sent.push(...ready.messagesAfterSave)
      this.applied.push(...ready.committed)
      for (const entry of ready.committed) if (entry.kind === 'config') this.raft.applyChange(entry)
      for (const { index, contexts } of ready.readStates) this.reads.push(...contexts.map(() => index))
      this.raft.saved()
    }
    return this
  }

  receive(...messages: Message[]): this {
    for (const message of messages) {
      this.raft.step(message)
      this.processReady()
    }
    return this
  }

  tick(times: number): this {
    for (let i = 0; i < times; i++) {
      this.raft.tick()
      this.processReady()
    }
    return this
  }

  sentOfType<T extends Message['type']>(type: T): MessageOfType<T>[] {
    return this.sent.filter((message): message is MessageOfType<T> => message.type === type)
  }

  lastSent<T extends Message['type']>(type: T): MessageOfType<T> | undefined {
    return this.sentOfType(type).at(-1)
  }

  get terms(): string {
    return this.raft
      .entries(1, 1e9)
      .map(({ term }) => term)
      .join(' ')
  }

  /** Wins an election with the votes of b and c. */
  becomeLeader(): this {
    this.raft.campaign()
    this.processReady()
    for (const type of ['preVote', 'vote'] as const) {
      const request = this.lastSent(type)
      if (request === undefined) throw new Error(`no ${type}`)
      for (const from of ['b', 'c'])
        this.receive({
          type: `${type}Response`,
          from,
          to: 'a',
          term: request.term,
          campaign: request.campaign,
          granted: true
        })
    }
    return this
  }
}

export const append = (term: number, prev: [number, number], entries: Entry[], commit = 0, from = 'b'): Message => ({
  type: 'append',
  from,
  to: 'a',
  term,
  prevIndex: prev[0],
  prevTerm: prev[1],
  entries,
  commit
})

export const vote = (term: number, last: [number, number], from = 'b'): Message => ({
  type: 'vote',
  from,
  to: 'a',
  term,
  campaign: 1,
  lastIndex: last[0],
  lastTerm: last[1]
})

export const appendAck = (from: string, term: number, index: number): Message => ({
  type: 'appendResponse',
  from,
  to: 'a',
  term,
  index,
  rejected: false,
  hintIndex: 0,
  hintTerm: 0
})

export const heartbeat = (term: number, commit = 0, round = 1): Message => ({
  type: 'heartbeat',
  from: 'b',
  to: 'a',
  term,
  commit,
  round
})
export const jointChange = (...changes: (readonly [MembershipChange['kind'], string])[]): JointChange => ({
  kind: 'joint',
  changes: changes.map(([kind, member]) => ({ kind, member }))
})

/** Changes the voters from a, b, c, d and e to a, f and g. */
export const changeToThree = jointChange(
  ['remove', 'b'],
  ['remove', 'c'],
  ['remove', 'd'],
  ['remove', 'e'],
  ['addVoter', 'f'],
  ['addVoter', 'g']
)

/** Returns a member that has applied the joint configuration, has lost its leader, and is campaigning. */
export function jointCandidate(change = changeToThree): SingleMember {
  const data = encodeChange(change, '')
  const node = new SingleMember().receive(
    append(1, [0, 0], [entry(1, 1), { index: 2, term: 1, kind: 'config', data }], 2)
  )
  node.raft.campaign()
  return node.processReady()
}

export const grantVotes = (node: SingleMember, ...senders: string[]): void => {
  for (const type of ['preVote', 'vote'] as const) {
    const request = node.lastSent(type)
    if (request === undefined) return
    for (const from of senders)
      node.receive({
        type: `${type}Response`,
        from,
        to: 'a',
        term: request.term,
        campaign: request.campaign,
        granted: true
      })
  }
}

export const snapshot = (index: number, term: number): Message => ({
  type: 'snapshot',
  from: 'b',
  to: 'a',
  term: 5,
  snapshot: { meta: { index, term, membership: initialMembership(['a', 'b', 'c']) } }
})
