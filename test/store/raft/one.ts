// Runs a single Raft member. The test plays all other members, one message at a time.

import {
  type Entry,
  encodeChange,
  foundedBy,
  type HardState,
  type JointChange,
  type MembershipChange,
  type Message,
  Raft,
  type RaftLimits,
  type Recovered
} from '../../../lib/store/raft/index.js'

export type Of<T extends Message['type']> = Message & { readonly type: T }
export const voters = ['a', 'b', 'c', 'd', 'e']
export const text = new TextEncoder()
export const entry = (index: number, term: number, data = `${index}`): Entry => ({ index, term, kind: 'normal', data: text.encode(data) })

/** Builds a log from the terms of its entries, such as `1 1 2`, starting at index 1. */
export const log = (terms: string): Entry[] =>
  terms
    .split(' ')
    .filter(term => term !== '')
    .map((term, at) => entry(at + 1, Number(term)))

/** One Raft member, whose saves complete immediately. */
export class One {
  readonly raft: Raft
  readonly sent: Message[] = []
  readonly saved: { hardState: HardState | null; entries: readonly Entry[] }[] = []
  readonly applied: Entry[] = []
  readonly reads: number[] = []

  constructor(state: Partial<HardState> & { log?: string } = {}, limits: Partial<RaftLimits> = {}) {
    const { log: terms = '', ...hardState } = state
    const recovered: Recovered = { hardState: { term: 0, vote: null, commit: 0, ...hardState }, entries: log(terms), snapshot: null }
    this.raft = new Raft({ id: 'a', membership: foundedBy(voters), random: () => 0, ...limits }, recovered)
  }

  /** Processes all pending output: sends the messages, saves the state and applies the committed entries. */
  go(): this {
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

  hear(...messages: Message[]): this {
    for (const message of messages) {
      this.raft.step(message)
      this.go()
    }
    return this
  }

  tick(times: number): this {
    for (let i = 0; i < times; i++) {
      this.raft.tick()
      this.go()
    }
    return this
  }

  said<T extends Message['type']>(type: T): Of<T>[] {
    return this.sent.filter((message): message is Of<T> => message.type === type)
  }

  last<T extends Message['type']>(type: T): Of<T> | undefined {
    return this.said(type).at(-1)
  }

  get terms(): string {
    return this.raft
      .entries(1, 1e9)
      .map(({ term }) => term)
      .join(' ')
  }

  /** Wins an election with the votes of b and c. */
  lead(): this {
    this.raft.campaign()
    this.go()
    for (const type of ['preVote', 'vote'] as const) {
      const asked = this.last(type)
      if (asked === undefined) throw new Error(`no ${type}`)
      for (const from of ['b', 'c'])
        this.hear({ type: `${type}Response`, from, to: 'a', term: asked.term, campaign: asked.campaign, granted: true })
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

export const has = (from: string, term: number, index: number): Message => ({
  type: 'appendResponse',
  from,
  to: 'a',
  term,
  index,
  rejected: false,
  hintIndex: 0,
  hintTerm: 0
})

export const beat = (term: number, commit = 0, round = 1): Message => ({ type: 'heartbeat', from: 'b', to: 'a', term, commit, round })
export const several = (...changes: (readonly [MembershipChange['kind'], string])[]): JointChange => ({
  kind: 'joint',
  changes: changes.map(([kind, member]) => ({ kind, member }))
})

/** Changes the voters from a, b, c, d and e to a, f and g. */
export const toThree = several(['remove', 'b'], ['remove', 'c'], ['remove', 'd'], ['remove', 'e'], ['addVoter', 'f'], ['addVoter', 'g'])

/** Returns a member that has applied the joint configuration, has lost its leader, and is campaigning. */
export function candidate(change = toThree): One {
  const data = encodeChange(change, '')
  const one = new One().hear(append(1, [0, 0], [entry(1, 1), { index: 2, term: 1, kind: 'config', data }], 2))
  one.raft.peerDown('b')
  one.raft.campaign()
  return one.go()
}

export const grant = (one: One, ...froms: string[]): void => {
  for (const type of ['preVote', 'vote'] as const) {
    const asked = one.last(type)
    if (asked === undefined) return
    for (const from of froms)
      one.hear({ type: `${type}Response`, from, to: 'a', term: asked.term, campaign: asked.campaign, granted: true })
  }
}

export const snapshot = (index: number, term: number): Message => ({
  type: 'snapshot',
  from: 'b',
  to: 'a',
  term: 5,
  snapshot: { meta: { index, term, membership: foundedBy(['a', 'b', 'c']) } }
})
