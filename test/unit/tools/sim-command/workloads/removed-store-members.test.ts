// Tests when a removed member must stop leading. It may still lead while it cannot know of its removal, as in
// membership seed 7001410, where the member that committed the removal was paused before it could announce it.

import t from 'tap'
import { RemovedMembers } from '../../../../../lib/tools/sim-command/workloads/store/removed-members.js'

const membershipLog = (address: string, fields: Record<string, string>) => ({
  atUs: 0,
  address,
  event: 'membership changed',
  fields
})

t.test(
  'the checker allows a removed member to lead until a majority of the remaining voters has applied the removal',
  async t => {
    const removals = new RemovedMembers()
    const voters = ['a', 'b', 'c']
    t.notOk(removals.isBarredFromLeading('d', voters), 'a member that was not removed may lead')
    removals.handleLogRecord(membershipLog('a', { kind: 'remove', member: 'd' }))
    t.strictSame([...removals.all()], ['d'])
    t.notOk(removals.isBarredFromLeading('d', voters), 'one of three voters has applied the removal')
    removals.handleLogRecord(membershipLog('a', { kind: 'remove', member: 'd' }))
    t.notOk(removals.isBarredFromLeading('d', voters), 'a voter that applies it again after a restart counts once')
    removals.handleLogRecord(membershipLog('b', { kind: 'remove', member: 'd' }))
    t.ok(removals.isBarredFromLeading('d', voters), 'two of three voters have applied the removal')
    t.notOk(removals.isBarredFromLeading('a', voters), 'a remaining member may still lead')
  }
)

t.test('the checker treats a member that applied its own removal as barred from leading', async t => {
  const removals = new RemovedMembers()
  removals.handleLogRecord(membershipLog('d', { kind: 'remove', member: 'd' }))
  t.ok(removals.isBarredFromLeading('d', ['a', 'b', 'c']))
})

t.test('the checker treats all outgoing members as removed when joint consensus ends', async t => {
  const removals = new RemovedMembers()
  removals.handleLogRecord(membershipLog('e', { kind: 'leave', gone: 'a b' }))
  removals.handleLogRecord(membershipLog('f', { kind: 'promote', member: 'e' }))
  t.strictSame([...removals.all()], ['a', 'b'])
  t.notOk(removals.isBarredFromLeading('a', ['e', 'f']))
  removals.handleLogRecord(membershipLog('f', { kind: 'leave', gone: 'a b' }))
  t.ok(removals.isBarredFromLeading('a', ['e', 'f']))
})
