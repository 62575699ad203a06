// Tests that stand-ins and simulated containers on threads feel a flood of their Service.

import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import t from 'tap'
import { startCluster } from '../../lib/index.js'
import { testdir } from '../support/testdir.js'
import { statusOf } from './cli-cluster-harness.js'

const manifestOf = (name: string, targetPort = 80) => `
apiVersion: v1
kind: Pod
metadata: { name: ${name}, labels: { app: ${name} }, annotations: { kabuki.dev/call-cpu: 50ms } }
spec:
  containers:
    - name: web
      image: nginx
      resources: { limits: { cpu: 500m } }
      readinessProbe: { httpGet: { port: 80 }, periodSeconds: 1, timeoutSeconds: 2, failureThreshold: 1 }
---
apiVersion: v1
kind: Service
metadata: { name: ${name} }
spec: { selector: { app: ${name} }, publishNotReadyAddresses: true, ports: [{ port: 80, targetPort: ${targetPort} }] }`

async function until(isTrue: () => Promise<unknown>): Promise<void> {
  while (!(await isTrue())) await sleep(100)
}

async function startWith(t, options: object, manifest: string) {
  const cluster = await startCluster({ nodes: 1, stores: 1, ...options })
  t.teardown(() => cluster.stop())
  await cluster.client.apply(manifest)
  const readyOf = async () =>
    (await cluster.client.read({ apiVersion: 'v1', kind: 'Pod', metadata: { name: 'web' } })).status
      .containerStatuses?.[0].ready
  await until(readyOf)
  const counts = async () => (await cluster.chaos.list()).faults[0].flood
  return { cluster, readyOf, counts }
}

for (const runtime of ['stand-in', 'simulated'])
  t.test(`an overloaded ${runtime} container fails its probe, and recovers`, async t => {
    const { cluster, readyOf, counts } = await startWith(t, { runtime, timing: 'kubernetes' }, manifestOf('web'))
    await cluster.chaos.flood('service/web', { rate: 20, timeout: '1s' })
    await until(async () => !(await readyOf()) && (await counts()).timedOut > 0)
    const readOverload = async () =>
      (await statusOf(cluster)).actors.find(({ overloadReasons }) => overloadReasons)?.overloadReasons
    await until(readOverload)
    t.match(await readOverload(), /got 20 calls a second and can serve 10/)
    await cluster.chaos.heal({ all: true })
    await until(async () => (await readyOf()) && (await readOverload()) === undefined)
  })

t.test('with quick timing, a flood warns that its calls are free, and still needs a listener', async t => {
  const { cluster, counts } = await startWith(t, {}, manifestOf('web'))
  const { warnings } = await cluster.chaos.inject({ action: 'flood', targets: ['service/web'], rate: 100_000 })
  t.match(warnings[0], /with quick timing, calls take no time/)
  await until(async () => (await counts()).succeeded > 100_000)
  t.hasStrict(await counts(), { timedOut: 0 })
  await cluster.client.apply(manifestOf('web', 81))
  await until(async () => (await counts()).lastError === 'connection refused')
})

t.test("a flood is rejected for a pod that runs the user's code", async t => {
  const folder = testdir(t, {
    'app.mjs': "import http from 'node:http'\nhttp.createServer((_, reply) => reply.end()).listen(80)"
  })
  const images = [{ name: 'app', url: join(folder, 'app.mjs') }]
  const { cluster } = await startWith(t, { images }, manifestOf('web').replace('image: nginx', 'image: app'))
  // A flood starts while its Service has no endpoint yet, and skips the calls to such a pod.
  const tryFlood = () =>
    cluster.chaos.flood('service/web', { rate: 1, for: '1ms' }).then(
      () => undefined,
      error => error
    )
  await until(tryFlood)
  t.match((await tryFlood()).message, /pod\/web runs your own code, and a flood makes no real calls/)
})
