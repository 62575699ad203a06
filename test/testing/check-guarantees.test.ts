// Tests how long `cluster.check()` lets the cluster react. e2e/settled-and-reset.test.ts tests the effect on a real
// cluster.

import t from 'tap'
import { type CheckOptions, checkCluster } from '../../lib/testing/check-guarantees.js'

const change = {
  key: '/registry/configmaps/default/a',
  revision: 2,
  object: '{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"a","resourceVersion":"2"}}'
}

/** Checks a history of one write. Returns the result, and the timeout of each wait for an idle cluster. */
async function check(options: CheckOptions) {
  const waitsMs: unknown[] = []
  const { ok } = await checkCluster(
    async ({ after }) => ({ revision: after === undefined ? 1 : 2, changes: after === 1 ? [change] : [], more: false }),
    async ({ timeoutMs }) => waitsMs.push(timeoutMs),
    options
  )
  return { ok, waitsMs }
}

t.test('the default wait fits into the 5 s that Jest and Vitest give a test', async t => {
  t.strictSame(await check({}), { ok: true, waitsMs: [3_000] })
})

t.test('withinMs sets the wait, up to a limit', async t => {
  for (const [withinMs, waitMs] of [
    [-1, 0],
    [200, 200],
    [8_000, 8_000],
    [Infinity, 10_000]
  ])
    t.strictSame(await check({ withinMs }), { ok: true, waitsMs: [waitMs] })
})

t.test('an invariant that is already broken fails without a wait', async t => {
  const result = await check({
    always: { 'there is no ConfigMap': now => now.list('v1', 'ConfigMap').length > 0 && 'there is one' }
  })
  t.strictSame(result, { ok: false, waitsMs: [] })
})

t.test('the error for an invalid withinMs names that option', async t => {
  await t.rejects(check({ withinMs: NaN }), { message: 'withinMs must be a number of milliseconds, not NaN' })
})
