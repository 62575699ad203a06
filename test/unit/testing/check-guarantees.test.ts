// Tests how long `cluster.check()` lets the cluster react. e2e/settled-and-reset.slow.test.ts tests the effect on
// a real cluster.

import t from 'tap'
import { type CheckOptions, checkCluster } from '../../../lib/testing/check-guarantees.js'

const change = {
  key: '/registry/configmaps/default/a',
  revision: 2,
  object: '{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"a","resourceVersion":"2"}}'
}

/** Checks a history of one write, which happens in the wait for an idle cluster with the number `writtenInWait`. */
async function check(options: CheckOptions, { busyWaits = 0, writtenInWait = 0 } = {}) {
  let waits = 0
  const fetchChanges = async ({ after }) => {
    const isWritten = after !== undefined && waits >= writtenInWait
    return { revision: isWritten ? 2 : 1, changes: isWritten && after === 1 ? [change] : [], more: false }
  }
  const settled = async () => {
    if (++waits <= busyWaits) throw Object.assign(new Error('busy'), { busy: ['the operator is running'] })
  }
  const { ok } = await checkCluster(fetchChanges, settled, options)
  return { ok, waits }
}

const always = { 'there is no ConfigMap': now => now.list('v1', 'ConfigMap').length > 0 && 'there is one' }

t.test('the check passes only after the cluster has been idle', async t => {
  t.strictSame(await check({}, { busyWaits: 20 }), { ok: true, waits: 21 })
})

t.test('a late write of a busy program fails the check, and ends its wait', async t => {
  t.strictSame(await check({ always }, { busyWaits: Infinity, writtenInWait: 15 }), { ok: false, waits: 15 })
})

t.test('an invariant that is already broken fails without a wait', async t => {
  t.strictSame(await check({ always }), { ok: false, waits: 0 })
})

t.test('the error for an invalid withinMs names that option', async t => {
  await t.rejects(check({ withinMs: NaN }), { message: 'withinMs must be a number of milliseconds, not NaN' })
})
