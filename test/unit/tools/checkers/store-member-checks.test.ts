// Tests the checks on the states and logs that store members report.

import t from 'tap'
import { checkRaftInvariants, guarantees, type LogSample } from '../../../../lib/tools/checkers/index.js'

t.test('two leaders in one term and diverging member states are violations', async t => {
  const state = { member: 'a', hash: 1, revision: 5, compactRevision: 0 }
  const leader = { member: 'a', term: 1, atUs: 0 }
  t.strictSame(
    checkRaftInvariants({
      leaders: [leader, { ...leader, member: 'b', term: 2 }],
      states: [state, { ...state, member: 'b' }]
    }),
    []
  )
  t.hasStrict(checkRaftInvariants({ leaders: [leader, { ...leader, member: 'b' }], states: [] }), [
    { guarantee: guarantees.oneLeader }
  ])
  for (const difference of [{ hash: 2 }, { revision: 4 }, { compactRevision: 1 }])
    t.hasStrict(checkRaftInvariants({ leaders: [], states: [state, { ...state, ...difference }] }), [
      { guarantee: guarantees.equalStates }
    ])
})

t.test('member logs are checked against the Raft safety properties', async t => {
  // The log lists each entry as `index.term.hash`.
  type MemberLog = [member: string, term: number, commit: number, log: string, isLeader?: boolean]
  const entriesOf = (log: string): LogSample['entries'] =>
    log.split(' ').map(entry => {
      const [index = 0, term = 0, hash = 0] = entry.split('.').map(Number)
      return { index, term, hash }
    })
  const factsOf = (logs: readonly MemberLog[]): LogSample[] =>
    logs.map(([member, term, commit, log, isLeader = false], at) => {
      const entries = entriesOf(log)
      return { member, atUs: at, term, isLeader, commit, lastIndex: entries.at(-1)?.index ?? 0, entries }
    })
  const cases: { name: string; logs: MemberLog[]; violates?: string }[] = [
    { name: 'nothing', logs: [] },
    {
      name: 'a member may lag behind',
      logs: [
        ['a', 1, 3, '1.1.7 2.1.8 3.1.9', true],
        ['b', 1, 1, '1.1.7 2.1.8'],
        ['c', 1, 3, '3.1.9']
      ]
    },
    {
      name: 'uncommitted entries may be replaced',
      logs: [
        ['a', 1, 1, '1.1.7 2.1.8', true],
        ['b', 2, 2, '1.1.7 2.2.5', true],
        ['a', 2, 2, '1.1.7 2.2.5']
      ]
    },
    {
      name: 'different entries with the same index and term are a violation',
      logs: [
        ['a', 1, 0, '1.1.7'],
        ['b', 1, 0, '1.1.8']
      ],
      violates: guarantees.logMatching
    },
    {
      name: 'equal entries with different predecessors are a violation',
      logs: [
        ['a', 3, 0, '1.1.7 2.3.9'],
        ['b', 3, 0, '1.2.7 2.3.9']
      ],
      violates: guarantees.logMatching
    },
    {
      name: 'a leader that lacks a committed entry is a violation',
      logs: [
        ['a', 1, 2, '1.1.7 2.1.8', true],
        ['b', 2, 1, '1.1.7', true]
      ],
      violates: guarantees.leaderCompleteness
    },
    {
      name: 'a leader with a different entry at a committed index is a violation',
      logs: [
        ['a', 1, 2, '1.1.7 2.1.8', true],
        ['b', 3, 0, '1.1.7 2.2.8', true]
      ],
      violates: guarantees.leaderCompleteness
    },
    {
      name: 'members that commit different entries are a violation',
      logs: [
        ['a', 1, 2, '1.1.7 2.1.8'],
        ['b', 2, 2, '2.2.8']
      ],
      violates: guarantees.committedSame
    }
  ]
  for (const { name, logs, violates } of cases) {
    const violations = checkRaftInvariants({ leaders: [], states: [], logs: factsOf(logs) })
    if (violates === undefined) t.strictSame(violations, [], name)
    else t.equal(violations[0]?.guarantee, violates, name)
  }
})
