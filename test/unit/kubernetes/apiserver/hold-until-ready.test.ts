// Tests which requests an API server holds while it has not reached its store.

import t from 'tap'
import { readiness } from '../../../../lib/kubernetes/apiserver/filters/hold-until-ready.js'

/** Returns the outcome of a request whose every wait for the store fails after a second, and how long it was held. */
function outcomeOf(by: string, url: string, organizations: string[]): string {
  const ctx = { self: 'control-0/apiserver', nowMs: 0 }
  const filter = readiness({ ctx, reflector: { ready: false }, loaded: { isBootstrapped: false, hasRoles: false } })
  const origin = { by, request: { path: url, headers: {}, client: { organizations } } }
  const flow = filter.before({ origin, incoming: { method: 'GET', url, headers: {} } })
  try {
    for (let next = flow.next(); !next.done; next = flow.next({ ok: false, error: { code: 'timeout' } }))
      if (next.value.step !== 'sleep') ctx.nowMs += 1_000
  } catch (error) {
    return `${error.code} after ${ctx.nowMs / 1000}`
  }
  return `served after ${ctx.nowMs / 1000}`
}

t.test('a server without a store responds at once only to components and to repairs', async t => {
  const rows = [
    ['http', '/version', [], '503 after 20'],
    ['http', '/livez?verbose', [], 'served after 20'],
    ['http', '/api/v1/pods', [], '503 after 1'],
    ['http', '/apis/kabuki.dev/v1alpha1/faults', [], '503 after 1'],
    ['http', '/apis/kabuki.dev/v1alpha1/faults', ['system:masters'], 'served after 0'],
    ['message', '/livez', [], 'served after 0']
  ] as const
  for (const [by, url, groups, expected] of rows) t.equal(outcomeOf(by, url, [...groups]), expected, `${by} ${url}`)
})
