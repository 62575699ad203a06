// Tests which faults can block a user's writes.

import t from 'tap'
import { affectsWritePath, readFault, writeDelayMs } from '../../../lib/faults/index.js'
import type { ApiRule } from '../../../lib/kubernetes/apiserver/index.js'

const rule = (overrides: Partial<ApiRule>): ApiRule => ({
  id: 'api-1',
  effect: { is: 'fail', code: 500 },
  ...overrides
})

t.test('writeDelayMs counts only the API fault rules that match every write by the administrator', async t => {
  for (const overrides of [
    {},
    { user: 'kubernetes-admin' },
    { verbs: ['create', 'update', 'patch'] },
    { resource: '-leases' },
    { changes: true }
  ])
    t.equal(writeDelayMs([rule(overrides)]), Number.POSITIVE_INFINITY, JSON.stringify(overrides))
  for (const overrides of [
    { user: 'ann' },
    { from: ['a'] },
    { verbs: ['get'] },
    { resource: 'pods' },
    { times: 1 },
    { share: 0.5 }
  ])
    t.equal(writeDelayMs([rule(overrides)]), 0, JSON.stringify(overrides))
  const delay = rule({ effect: { is: 'wait', at: 'before', delayMs: 100 } })
  t.equal(writeDelayMs([delay, delay, rule({ effect: { is: 'watch', how: 'hold' } })]), 200)
})

t.test('a fault can block writes only if it affects an apiserver or the store', async t => {
  const addresses = ['a/apiserver', 'a/scheduler', 'a/store', 'b/store', 'node/kubelet']
  const parts = addresses.map(address => ({ address, thread: address, actor: address.split('/')[1] as string }))
  const concerns = (command: string): boolean => {
    const [action, ...targets] = command.split(' ')
    return affectsWritePath({ id: '', fault: readFault({ action, targets }), targets }, parts, [])
  }
  for (const command of ['kill a/apiserver', 'pause a', 'fill-disk b', 'cut a', 'cut a b', 'heal'])
    t.ok(concerns(command), command)
  for (const command of ['kill a/scheduler', 'cut node', 'cut node a', 'crash pod/web', 'resume node'])
    t.notOk(concerns(command), command)
})
