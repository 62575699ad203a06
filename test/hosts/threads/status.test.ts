// Tests how the status of a cluster names its leaders.

import t from 'tap'
import { leadersOf } from '../../../lib/hosts/threads/control/status.js'

const member = (index, state, role) => ({ address: `control-${index}/store`, actor: 'store', state, role })

t.test('a paused leader is named only until another member leads', async t => {
  const paused = member(2, 'paused', 'leader')
  t.strictSame(leadersOf([member(0, 'running', 'follower'), paused]), { store: 'control-2/store' })
  t.strictSame(leadersOf([member(0, 'running', 'leader'), paused]), { store: 'control-0/store' })
})
