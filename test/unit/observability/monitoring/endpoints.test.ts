// Tests who may use an endpoint, what its health checks respond, and which ports the endpoints get.

import t from 'tap'
import {
  buildTopology,
  defaultClusterConfig,
  metricsPortsOf,
  simulatedEnvironment
} from '../../../../lib/kubernetes/topology/index.js'
import { DelegatedAuth } from '../../../../lib/observability/monitoring/delegated-auth.js'
import { formatKubernetesHealth, serveHealthChecks } from '../../../../lib/observability/monitoring/health-checks.js'
import { serveStoreHealth } from '../../../../lib/observability/monitoring/store-health.js'
import type { Flow } from '../../../../lib/runtime/actor/index.js'

/** Runs a flow that never waits. */
const resultOf = <R>(flow: Flow<R>): R => flow.next().value as R
function* flowOf<R>(value: R): Flow<R> {
  yield* []
  return value
}

/** The API server knows the token `good`, and lets the group `readers` get `/metrics`. */
function createAuth(isApiUp: boolean) {
  const clock = { nowMs: 0 }
  const reviews: string[] = []
  function call(_method, _path, { kind, spec }) {
    reviews.push(kind)
    const user = { username: 'ann', groups: ['readers'] }
    const { path, verb } = spec.nonResourceAttributes ?? {}
    const allowed = spec.groups?.includes('readers') && verb === 'get' && path === '/metrics'
    const status = kind === 'TokenReview' ? { authenticated: spec.token === 'good', user } : { allowed }
    return flowOf(isApiUp ? { ok: true, value: { status } } : { ok: false, error: { message: 'down' } })
  }
  const auth = new DelegatedAuth(clock, { call })
  const statusOf = (path: string, credentials: object): number =>
    resultOf(auth.check({ method: 'GET', path, client: null, headers: {}, ...credentials }))?.status ?? 200
  return { clock, reviews, statusOf }
}
const token = (text: string) => ({ headers: { authorization: `Bearer ${text}` } })
const certificate = (group: string) => ({ client: { commonName: 'bob', organizations: [group] } })

t.test('the API server decides who may read metrics, and health checks are open', async t => {
  const rows = [
    // The path, the credentials, the status, and the status while the API is down.
    ['/healthz', {}, 200, 200],
    ['/livez', {}, 200, 200],
    ['/readyz?verbose', {}, 200, 200],
    ['/readyz/leaderElection', {}, 403, 500],
    ['/metrics', {}, 403, 500],
    ['/metrics', token('good'), 200, 401],
    ['/metrics', token('bad'), 401, 401],
    ['/metrics', certificate('readers'), 200, 500],
    ['/metrics', certificate('others'), 403, 500],
    ['/metrics', certificate('system:masters'), 200, 200],
    ['/metrics', { refusedCertificate: true }, 401, 401]
  ] as const
  for (const [path, credentials, ...expected] of rows) {
    const statuses = [true, false].map(isApiUp => createAuth(isApiUp).statusOf(path, credentials))
    t.strictSame(statuses, expected, `${path} with ${JSON.stringify(credentials)}`)
  }
})

t.test('reviews are cached for ten seconds', async t => {
  const { clock, reviews, statusOf } = createAuth(true)
  const counts = [0, 9_999, 10_000].map(nowMs => {
    clock.nowMs = nowMs
    statusOf('/metrics', token('good'))
    return reviews.length
  })
  t.strictSame(counts, [2, 2, 4])
})

t.test('a Kubernetes component withholds the reason of a failed check unless the request names it', async t => {
  const checks = { readyz: { a: () => undefined, b: () => 'broken' } }
  const rows = [
    ['/readyz', 500, '[+]a ok\n[-]b failed: reason withheld\nreadyz check failed\n'],
    ['/readyz?exclude=b', 200, 'ok'],
    ['/readyz?exclude=b&verbose', 200, '[+]a ok\n[+]b excluded: ok\nreadyz check passed\n'],
    ['/readyz/b', 500, 'internal server error: broken\n'],
    ['/readyz/c', 404, '404 page not found\n'],
    ['/constructor', 404, '404 page not found\n']
  ] as const
  for (const [target, status, body] of rows)
    t.hasStrict(resultOf(serveHealthChecks(checks, target, formatKubernetesHealth)), { status, body }, target)
})

t.test('a store member is live without a leader, but neither healthy nor ready', async t => {
  const member = (status: object, failure?: string) => ({
    status: { leader: 'a', isLearner: false, alarms: [], ...status },
    read: () => flowOf(failure)
  })
  const leaderless = member({ leader: null }, 'timed out')
  const full = member({ alarms: [{ alarm: 'noSpace' }] })
  const healthy = '{"health":"true","reason":""}'
  const rows = [
    [member({}), '/health', 200, healthy],
    [member({}), '/readyz', 200, 'ok\n'],
    [member({}, 'timed out'), '/health', 503, '{"health":"false","reason":"RANGE ERROR:timed out"}'],
    [leaderless, '/health', 503, '{"health":"false","reason":"RAFT NO LEADER"}'],
    [leaderless, '/health?serializable=true', 200, healthy],
    [leaderless, '/livez', 200, 'ok\n'],
    [leaderless, '/readyz/linearizable_read', 503, '[-]linearizable_read failed: timed out\n\n'],
    [full, '/health', 503, '{"health":"false","reason":"ALARM NOSPACE"}'],
    [full, '/health?exclude=NOSPACE', 200, healthy],
    [full, '/readyz', 200, 'ok\n'],
    [
      member({ alarms: [{ alarm: 'corrupt' }] }),
      '/readyz/data_corruption',
      503,
      '[-]data_corruption failed: alarm activated: CORRUPT\n\n'
    ],
    [member({ isLearner: true }), '/readyz/non_learner', 503, '[-]non_learner failed: not supported for learner\n\n'],
    [{ status: undefined }, '/livez', 503, '[-]serializable_read failed: the member is recovering\n\n']
  ] as const
  for (const [checked, target, status, body] of rows)
    t.hasStrict(resultOf(serveStoreHealth(checked, target)), { status, body }, target)
})

t.test('only a cluster with a metrics port gives its control plane ports', async t => {
  const monitoredOf = config =>
    buildTopology(config, simulatedEnvironment)
      .machines.flatMap(({ children }) => children)
      .filter(({ args }) => 'metrics' in args).length
  const config = { ...defaultClusterConfig, metricsPort: 9400, schedulers: 2 }
  t.strictSame([metricsPortsOf(defaultClusterConfig), monitoredOf(defaultClusterConfig)], [[], 0])
  t.strictSame([metricsPortsOf(config), monitoredOf(config)], [[9400, 9401, 9402, 9403, 9404, 9407, 9408], 7])
})
