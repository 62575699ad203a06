// Tests how the state of the components is read from a trace.

import t from 'tap'
import { componentsInTrace } from '../../../../lib/observability/history/why/index.js'

t.test('a component leads if its last record says so, and it is not down', async t => {
  const record = (address, state, facts): any => ({ address, actor: address.split('/')[1], state, facts })
  const components = componentsInTrace([
    record('control-0/store', 'running', { role: 'leader' }),
    record('control-0/store', 'down', { role: 'leader' }),
    record('control-1/store', 'running', { role: 'leader' }),
    record('control-2/store', 'running', { role: 'follower' }),
    record('control-0/scheduler', 'running', { leader: false }),
    record('control-1/scheduler', 'running', { leader: true })
  ])
  const leaders = components.filter(({ isLeader }) => isLeader).map(({ address }) => address)
  t.strictSame(leaders, ['control-1/store', 'control-1/scheduler'])
})
