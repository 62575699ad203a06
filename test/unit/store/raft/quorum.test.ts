// Checks the quorum calculations against their definition, exhaustively for small groups.

import t from 'tap'
import { integerBelow, type Random, seededRandom } from '../../../../lib/runtime/std/index.js'
import {
  decodeChange,
  encodeChange,
  initialMembership,
  type Membership,
  type MembershipChange,
  majority,
  membershipAfter,
  membersOf,
  type ProposedChange,
  reachedByMajority,
  type VoteResult,
  validateMembershipChange,
  voteResult
} from '../../../../lib/store/raft/index.js'
import { isQuorum, quorumsIntersect } from './test-cluster.js'

const sizes = [1, 2, 3, 4, 5, 6, 7]

t.test('a majority is the smallest size at which any two sets of members overlap', async t => {
  for (const size of sizes) {
    t.ok(2 * majority(size) > size, `two majorities of ${size} overlap`)
    t.ok(2 * (majority(size) - 1) <= size, `the majority of ${size} is minimal`)
  }
})

t.test('`reachedByMajority` returns the highest value that more than half of the members have reached', async t => {
  const random = seededRandom(3)
  for (const size of sizes) {
    for (let round = 0; round < 300; round++) {
      const values = Array.from({ length: size }, () => integerBelow(random, 6))
      const reached = (floor: number): boolean => values.filter(value => value >= floor).length * 2 > size
      const expected = Math.max(...values.filter(reached))
      const actual = reachedByMajority([...values])
      if (actual !== expected) t.fail(`the majority value of ${values} should be ${expected}, but is ${actual}`)
    }
  }
  t.pass('all results match the definition')
})

t.test('an election is decided exactly when no further vote can change it', async t => {
  for (const size of sizes) {
    for (let code = 0; code < 3 ** size; code++) {
      const voters = Array.from({ length: size }, (_, i) => `m${i}`)
      const votes = new Map<string, boolean>([
        ['learner', true],
        ['stranger', false]
      ])
      for (let i = 0, rest = code; i < size; i++, rest = Math.floor(rest / 3))
        if (rest % 3 < 2) votes.set(`m${i}`, rest % 3 === 1)
      const granted = voters.filter(voter => votes.get(voter) === true).length
      const open = voters.filter(voter => !votes.has(voter)).length
      const expected: VoteResult = granted * 2 > size ? 'won' : (granted + open) * 2 > size ? 'open' : 'lost'
      if (voteResult(votes, voters) !== expected)
        t.fail(
          `with ${granted} of ${size} votes and ${open} pending, the result should be ${expected}, but is ${voteResult(votes, voters)}`
        )
    }
  }
  t.pass('all results match the definition')
})

// For joint configurations, the definition is given by `isQuorum` and `quorumsIntersect` in
// `test/unit/store/raft/test-cluster.ts`, which try all subsets of members.

const randomVoters = (random: Random, max = 5): string[] =>
  ['a', 'b', 'c', 'd', 'e', 'f', 'g'].filter(() => random() < 0.6).slice(0, 1 + integerBelow(random, max))

t.test('a joint election is decided exactly when no further vote can change it', async t => {
  const random = seededRandom(7)
  let open = 0
  for (let round = 0; round < 400; round++) {
    const [voters, outgoing] = [randomVoters(random), randomVoters(random)]
    if (voters.length === 0 || outgoing.length === 0) continue
    const all = [...new Set([...voters, ...outgoing])]
    const membership = { ...initialMembership(voters), outgoing }
    for (let code = 0; code < 3 ** all.length; code += 1 + integerBelow(random, 5)) {
      const vote = (at: number): number => Math.floor(code / 3 ** at) % 3
      const votes = new Map(all.flatMap((id, at) => (vote(at) < 2 ? [[id, vote(at) === 1] as const] : [])))
      const granted = all.filter(id => votes.get(id) === true)
      const mayGrant = all.filter(id => votes.get(id) !== false)
      const expected: VoteResult = isQuorum(membership, granted)
        ? 'won'
        : isQuorum(membership, mayGrant)
          ? 'open'
          : 'lost'
      if (expected === 'open') open++
      const actual = voteResult(votes, voters, outgoing)
      if (actual !== expected)
        t.fail(
          `with the votes ${granted} among ${voters} and ${outgoing}, the result should be ${expected}, but is ${actual}`
        )
    }
  }
  t.ok(open > 1000, 'enough undecided elections are tested')
})

const kinds = ['addVoter', 'addLearner', 'promote', 'demote', 'remove'] as const

function randomChange(random: Random, membership: Membership): ProposedChange {
  const singleChange = (): MembershipChange => ({
    kind: kinds[integerBelow(random, kinds.length)] as (typeof kinds)[number],
    member: 'abcdefghij'[integerBelow(random, 10)] as string
  })
  if (random() < 0.3) return singleChange()
  const changes = Array.from({ length: 1 + integerBelow(random, 6) }, singleChange).filter(
    (change, at, all) =>
      all.findIndex(({ member }) => member === change.member) === at && isValidAlone(membership, change)
  )
  return { kind: 'joint', changes }
}

/** Returns whether the change is valid on its own, or fails only because it removes the only voter. */
const isValidAlone = (membership: Membership, change: MembershipChange): boolean => {
  const error = validateMembershipChange(membership, change)
  return error === undefined || error === 'is the only voter'
}

t.test('the quorums before and after any membership change overlap, and each member has one role', async t => {
  const random = seededRandom(11)
  let joint = 0
  let swapped = 0
  for (let round = 0; round < 300; round++) {
    let membership = initialMembership(['a', 'b', 'c', 'd', 'e'].slice(0, 1 + integerBelow(random, 5)))
    for (let step = 0; step < 12; step++) {
      const before = membership
      const isJoint = before.outgoing !== undefined
      const change = isJoint && random() < 0.5 ? ({ kind: 'leave' } as const) : randomChange(random, before)
      if (validateMembershipChange(before, change) !== undefined) continue
      if (isJoint && change.kind !== 'leave') t.fail('a joint configuration should be left before any other change')
      membership = membershipAfter(before, decodeChange(encodeChange(change, 'x')).change)
      const text = `${JSON.stringify(change)} on ${JSON.stringify(before)}`
      if (!quorumsIntersect(before, membership)) t.fail(`the quorums should overlap: ${text}`)
      if (new Set(membersOf(membership)).size < membersOf(membership).length)
        t.fail(`no member should be listed twice: ${text}`)
      if (membership.voters.length === 0) t.fail(`a voter should remain: ${text}`)
      if (membersOf(membership).some(member => membership.removed.includes(member)))
        t.fail(`a removed server should not be a member: ${text}`)
      const lost = membersOf(before).filter(
        member => !membersOf(membership).includes(member) && !membership.removed.includes(member)
      )
      if (lost.length > 0) t.fail(`every former member should be a member or be listed as removed: ${text}`)
      if (!before.removed.every(member => membership.removed.includes(member)))
        t.fail(`a removed server should stay listed as removed: ${text}`)
      if (change.kind !== 'joint') continue
      joint++
      if (!quorumsIntersect(before, initialMembership(membership.voters))) swapped++
    }
  }
  t.comment(`${joint} joint changes, ${swapped} between memberships that decide without each other`)
  t.ok(joint > 300 && swapped > 50, 'enough of the tested changes need joint consensus')
})

t.test('a joint change removes learners immediately, but removes voters only when joint consensus ends', async t => {
  const from: Membership = { voters: ['a', 'b', 'c'], learners: ['d', 'e', 'f'], removed: ['z'], returning: ['e'] }
  const change = {
    kind: 'joint',
    changes: [
      { kind: 'remove', member: 'a' },
      { kind: 'demote', member: 'b' },
      { kind: 'promote', member: 'd' },
      { kind: 'promote', member: 'e' },
      { kind: 'remove', member: 'f' },
      { kind: 'addVoter', member: 'g' },
      { kind: 'addLearner', member: 'h' }
    ]
  } as const
  const joint = membershipAfter(from, change)
  t.strictSame(joint, {
    voters: ['c', 'd', 'e', 'g'],
    learners: ['h'],
    removed: ['z', 'f'],
    outgoing: ['a', 'b', 'c'],
    learnersNext: ['b']
  })
  t.strictSame(membershipAfter(joint, { kind: 'leave' }), {
    voters: ['c', 'd', 'e', 'g'],
    learners: ['h', 'b'],
    removed: ['z', 'f', 'a']
  })
})

t.test('invalid membership changes are rejected, and valid ones have a stable encoding', async t => {
  const plain: Membership = { voters: ['a', 'b'], learners: ['c'], removed: ['z'] }
  const joint = (...changes: (readonly [MembershipChange['kind'], string])[]): ProposedChange => ({
    kind: 'joint',
    changes: changes.map(([kind, member]) => ({ kind, member }))
  })
  const cases = [
    [joint(), 'changes nothing'],
    [joint(...Array.from({ length: 33 }, (_, at) => ['addLearner', `n${at}`] as const)), 'changes too much'],
    [joint(['addVoter', 'd'], ['remove', 'd']), 'is named twice'],
    [joint(['addVoter', 'c']), 'is a member'],
    [joint(['addVoter', 'z'], ['remove', 'a']), 'was removed'],
    [joint(['promote', 'a']), 'is no learner'],
    [joint(['demote', 'c']), 'is no voter'],
    [joint(['remove', 'x']), 'is no member'],
    [joint(['remove', 'a'], ['demote', 'b']), 'no voter is left'],
    [joint(['remove', 'a'], ['remove', 'b'], ['promote', 'c']), undefined]
  ] as const
  for (const [change, error] of cases) t.equal(validateMembershipChange(plain, change), error, JSON.stringify(change))
  t.equal(validateMembershipChange(plain, { kind: 'leave' }), 'is not joint')
  const inJoint = { ...plain, outgoing: ['a'] }
  t.equal(validateMembershipChange(inJoint, { kind: 'remove', member: 'b' }), 'is joint')
  t.equal(validateMembershipChange({ ...plain, voters: ['a'] }, { kind: 'remove', member: 'a' }), 'is the only voter')
  const many = { ...plain, removed: Array.from({ length: 9_999 }, (_, at) => `r${at}`) }
  t.equal(validateMembershipChange(many, joint(['remove', 'a'], ['promote', 'c'])), undefined)
  t.equal(validateMembershipChange(many, joint(['remove', 'a'], ['remove', 'c'])), 'too many were removed')

  const bytes = (change: Parameters<typeof encodeChange>[0]): string =>
    new TextDecoder().decode(encodeChange(change, 'life'))
  t.equal(
    bytes({ kind: 'promote', member: 'c' }),
    '{"kind":"promote","member":"c","context":"life"}',
    'a single change has the same encoding as in earlier releases'
  )
  t.equal(
    bytes(joint(['promote', 'c'], ['remove', 'a'])),
    '{"kind":"joint","changes":[{"kind":"promote","member":"c"},{"kind":"remove","member":"a"}],"context":"life"}'
  )
  t.equal(bytes({ kind: 'leave' }), '{"kind":"leave","context":"life"}')
  t.throws(
    () => decodeChange(new TextEncoder().encode('{"kind":"another","context":""}')),
    /of a kind that this program knows/
  )
})
