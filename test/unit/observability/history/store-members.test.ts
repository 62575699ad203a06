// Tests when `kabuki why store` blames a change of the voters for a lost majority.

import t from 'tap'
import { MembershipHistory } from '../../../../lib/store/member/consensus/membership-history.js'

const membershipOf = (voters: string) => ({ voters: [...voters], learners: [], removed: [] })

function change(before: string, after: string, wasLeader = true) {
  const history = new MembershipHistory(membershipOf(before))
  const actions: string[] = []
  history.observe({ recordDecision: (_, action) => String(actions.push(action)) }, membershipOf(after), wasLeader)
  const isBlamed = (active: string) => history.causesOf({ term: 1, voters: [...after], active: [...active] }).length > 0
  return { actions, isBlamed }
}

t.test('only the leader records a change of the voters, with the new majority', async t => {
  t.strictSame(change('a', 'ab').actions, ['added b to the voters, so the majority became 2 of 2'])
  t.strictSame(change('abcd', 'abc').actions, ['removed d from the voters, so the majority became 2 of 3'])
  t.strictSame(change('a', 'ab', false).actions, [])
  t.strictSame(change('ab', 'ab').actions, [])
})

t.test('a voter that rejoins as a learner is not recorded as removed', async t => {
  const history = new MembershipHistory(membershipOf('abc'))
  const actions: string[] = []
  const after = { ...membershipOf('ab'), learners: ['c'] }
  history.observe({ recordDecision: (_, action) => String(actions.push(action)) }, after, true)
  t.strictSame(actions, ['demoted c to the learners, so the majority became 2 of 2'])
})

t.test('a change is a cause only if the old voters would still have had a majority', async t => {
  t.ok(change('a', 'ab').isBlamed('a'))
  t.ok(change('abc', 'abcd').isBlamed('ab'))
  t.notOk(change('abc', 'abcd').isBlamed('a'))
  t.notOk(change('abc', 'abcd').isBlamed('ad'))
  t.notOk(change('ab', 'abc').isBlamed('a'))
})
