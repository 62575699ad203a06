// Tests how the status of a cluster names its leaders.

import t from 'tap'
import { leadersOf } from '../../../../lib/hosts/threads/control/status.js'

const member = (index, state, role, term) => ({ address: `control-${index}/store`, actor: 'store', state, role, term })
const scheduler = (machine, leaseRevision) => ({
  address: `${machine}/scheduler`,
  actor: 'scheduler',
  state: 'running',
  leader: true,
  leaseRevision
})

t.test('a paused leader is named only until another member leads', async t => {
  const paused = member(2, 'paused', 'leader', 1)
  t.strictSame(leadersOf([member(0, 'running', 'follower', 1), paused]), {
    leaders: { store: 'control-2/store' },
    actingLeaders: {}
  })
  t.strictSame(leadersOf([member(0, 'running', 'leader', 2), paused]).leaders, { store: 'control-0/store' })
})

t.test('a store member of an earlier term does not lead, although it claims to', async t => {
  t.strictSame(leadersOf([member(0, 'running', 'leader', 2), member(1, 'running', 'leader', 1)]), {
    leaders: { store: 'control-0/store' },
    actingLeaders: { store: ['control-0/store'] }
  })
})

t.test('two schedulers lead at once, and the one that took the Lease last is the elected one', async t => {
  t.strictSame(leadersOf([scheduler('a', 10), scheduler('b', 30), scheduler('c', 20)]), {
    leaders: { scheduler: 'b/scheduler' },
    actingLeaders: { scheduler: ['b/scheduler', 'c/scheduler', 'a/scheduler'] }
  })
})
