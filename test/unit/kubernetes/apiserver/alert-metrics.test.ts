// Tests the API server's metrics that kubernetes-mixin's alerts read, other than the counts of requests.

import t from 'tap'
import { metrics as metricsFilter } from '../../../../lib/kubernetes/apiserver/filters/metrics.js'
import { TooManyRequests } from '../../../../lib/kubernetes/apiserver/flowcontrol/too-many-requests.js'
import { Metrics } from '../../../../lib/kubernetes/apiserver/monitoring/metrics.js'
import { errors } from '../../../../lib/kubernetes/object/index.js'
import { formatFamilies } from '../../../../lib/runtime/std/index.js'
import { TestCluster } from './fixture-cluster.js'
import { configMap, configMaps } from './sample-objects-and-paths.js'

const incoming = { method: 'POST', url: '/' }
const createTarget = () => ({
  verb: 'create',
  group: '',
  version: 'v1',
  resource: 'pods',
  subresource: '',
  name: '',
  namespace: 'a'
})
const labels = 'verb="POST",group="",version="v1",resource="pods",subresource="",scope="resource",component="apiserver"'
const linesOf = (metrics: Metrics, prefix: string): string[] =>
  formatFamilies(metrics.families(0))
    .split('\n')
    .filter(line => line.startsWith(prefix))

t.test('the SLI duration leaves out the time in webhooks, and concurrent webhooks count once', async t => {
  const metrics = new Metrics()
  const target = createTarget()
  for (const [startMs, endMs] of [
    [0, 1_000],
    [2_000, 3_000],
    [2_000, 4_000]
  ])
    metrics.recordWebhookTime(target, startMs, endMs)
  metrics.recordRequest(incoming, target, 201, 5_000)
  metrics.recordRequest({ ...incoming, url: '/?dryRun=All' }, createTarget(), 201, 500)
  t.strictSame(linesOf(metrics, 'apiserver_request_sli_duration_seconds_sum'), [
    `apiserver_request_sli_duration_seconds_sum{${labels}} 2.5`
  ])
})

t.test('throttled and timed-out requests are terminations, and each request reports its certificate', async t => {
  const metrics = new Metrics()
  const filter = metricsFilter({ ctx: { nowMs: 0, clusterMs: 1_000_000 }, metrics })
  const origin = { by: 'http', request: { client: { expiresMs: 1_060_000 } } }
  for (const error of [new TooManyRequests({}, 1), errors.timeout('late'), errors.internalError('broken')])
    filter.end({
      origin,
      incoming,
      target: { resource: createTarget() },
      answer: { error, reply: { status: error.code } }
    })
  t.strictSame(
    linesOf(metrics, 'apiserver_request_terminations_total'),
    [429, 504].map(code => `apiserver_request_terminations_total{${labels},code="${code}"} 1`)
  )
  t.strictSame(linesOf(metrics, 'apiserver_client_certificate_expiration_seconds_sum'), [
    'apiserver_client_certificate_expiration_seconds_sum 180'
  ])
})

t.test('the duration of a request includes the time that it waited for a seat', async t => {
  const metrics = new Metrics()
  const ctx = { nowMs: 3_000 }
  const filter = metricsFilter({ ctx, metrics })
  const answer = { resourceRequest: createTarget(), reply: { status: 200 } }
  const exchange = { incoming, responseMode: 'answer', receivedMs: 1_000, answer }
  filter.before(exchange)
  ctx.nowMs += 500
  filter.after(exchange)
  t.match(linesOf(metrics, 'apiserver_request_duration_seconds_sum'), [/ 2\.5$/])
})

t.test('a failing webhook and an aggregated API that loses its Service are reported', async t => {
  const fetch = (_ctx, _state, { path }) => ({
    status: path.startsWith('/hook') ? 500 : 200,
    headers: {},
    body: Buffer.from('{}')
  })
  const cluster = await TestCluster.start({
    ports: { sockets: () => ({ name: 'sockets', init: () => null, on: { fetch } }) }
  })
  t.teardown(() => cluster.close())
  const reports = (line: string): Promise<void> =>
    cluster.until(line, async () => (await cluster.get('/metrics')).body.includes(`\n${line}\n`))

  const services = '/api/v1/namespaces/default/services'
  const service = { name: 'api', namespace: 'default' }
  const spec = {
    group: 'a.io',
    version: 'v1',
    groupPriorityMinimum: 1,
    versionPriority: 1,
    insecureSkipTLSVerify: true,
    service
  }
  await cluster.post(services, { metadata: service, spec: { type: 'ExternalName', externalName: 'api.example.com' } })
  await cluster.post('/apis/apiregistration.k8s.io/v1/apiservices', { metadata: { name: 'v1.a.io' }, spec })
  await t.resolves(reports('aggregator_unavailable_apiservice{name="v1.a.io"} 0'))
  await cluster.remove(`${services}/api`)
  await t.resolves(reports('aggregator_unavailable_apiservice{name="v1.a.io"} 1'))
  await t.resolves(reports('aggregator_unavailable_apiservice_total{name="v1.a.io",reason="ServiceNotFound"} 1'))

  const rules = [{ apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['configmaps'] }]
  const webhook = {
    name: 'a.example.com',
    clientConfig: { url: 'https://hook:8443/hook' },
    admissionReviewVersions: ['v1'],
    sideEffects: 'None',
    rules
  }
  await cluster.post('/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations', {
    metadata: { name: 'a' },
    webhooks: [webhook]
  })
  await cluster.until(
    'the webhook fails',
    async () => (await cluster.post(`${configMaps}?dryRun=All`, configMap('a'))).status === 500
  )
  await t.resolves(reports('rest_client_requests_total{code="500",host="hook:8443",method="POST"} 1'))
})
