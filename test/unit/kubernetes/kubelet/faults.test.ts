// Tests how the kubelet reacts when pod faults are injected and healed, on the simulated and the stand-in runtime.

import t from 'tap'
import type { SupervisorProtocol } from '../../../../actors/supervisor.js'
import type { PodFault } from '../../../../lib/kubernetes/kubelet/index.js'
import type { Ref } from '../../../../lib/runtime/actor/index.js'
import { Cluster, kubeletAddress } from './single-node-cluster.js'

const image = 'registry.k8s.io/pause:3.10'
const main = { name: 'main', image, imagePullPolicy: 'IfNotPresent' }
const side = { ...main, name: 'side' }
const web = { labels: { app: 'web' } }
const byLabel = { namespace: 'default', selector: 'app=web' }
const byName = { namespace: 'default', names: ['a'] }

function setFaults(cluster: Cluster, ...faults: PodFault[]): void {
  const supervisor = 'root/worker-1' as Ref<SupervisorProtocol>
  cluster.world.client.tell(supervisor, 'setFaults', {
    address: kubeletAddress,
    faults: faults.length === 0 ? undefined : faults
  })
  cluster.advance(100)
}

const awaitWaitingReason = (cluster: Cluster, name: string, reason: string): void =>
  cluster.until(`${name}: ${reason}`, () => cluster.status(name)?.state?.waiting?.reason === reason)

for (const runtime of ['simulated', 'stand-in'] as const) {
  const clusterOf = (): Cluster =>
    new Cluster({ args: runtime === 'simulated' ? { runtime } : { unknownImages: 'simulate' } })

  t.test(`${runtime}: a killed container is restarted, or fails its pod`, async t => {
    const cluster = clusterOf()
    cluster.create('a', { containers: [main, side] })
    cluster.create('once', { containers: [main], restartPolicy: 'Never' })
    cluster.until('ready', () => cluster.ready('a') && cluster.ready('once'))
    const kill = (name: string, only = {}) =>
      cluster.world.client.call(kubeletAddress, 5000, 'killPod', { namespace: 'default', name, ...only })
    t.strictSame(kill('a', { container: 'side' }), { ok: true, value: ['side'] })
    cluster.until('restarted', () => cluster.status('a', 1)?.restartCount === 1 && cluster.ready('a'))
    t.hasStrict(cluster.status('a', 1)?.lastState, { terminated: { exitCode: 137, reason: 'Error' } })
    t.equal(cluster.status('a')?.restartCount, 0)
    kill('once')
    cluster.until('failed', () => cluster.pod('once')?.status?.phase === 'Failed')
    t.strictSame(kill('once'), { ok: true, value: [] })
    t.hasStrict(kill('nobody'), { ok: false, error: { code: 'not found' } })
  })

  t.test(
    `${runtime}: a crash fault that selects by label also affects later pods and survives a kubelet restart`,
    async t => {
      const cluster = clusterOf()
      cluster.create('a', { containers: [main] }, web)
      cluster.create('other', { containers: [main] })
      cluster.until('ready', () => cluster.ready('a') && cluster.ready('other'))
      setFaults(cluster, { effect: 'crash', exitCode: 3, pods: byLabel })
      awaitWaitingReason(cluster, 'a', 'CrashLoopBackOff')
      t.hasStrict(cluster.status('a')?.lastState, { terminated: { exitCode: 3, reason: 'Error' } })
      t.ok(cluster.events('a').some(event => event.startsWith('BackOff: Back-off restarting failed container main')))
      const restarts = cluster.status('a')?.restartCount ?? 0
      cluster.world.killThread(kubeletAddress)
      cluster.create('later', { containers: [main] }, web)
      let wasReady = false
      cluster.until('both crash', () => {
        wasReady ||= cluster.ready('a') || cluster.ready('later')
        return (
          (cluster.status('a')?.restartCount ?? 0) > restarts &&
          cluster.status('later')?.state?.waiting?.reason === 'CrashLoopBackOff'
        )
      })
      t.equal(wasReady, false)
      t.hasStrict(cluster.status('other'), { ready: true, restartCount: 0 })
      setFaults(cluster)
      cluster.until('healed', () => cluster.ready('a') && cluster.ready('later'))
    }
  )

  t.test(`${runtime}: a paused pod fails its probes, except over TCP, and only SIGKILL ends it`, async t => {
    const timing = { periodSeconds: 1, failureThreshold: 2 }
    const [http, tcp] = [
      { httpGet: { port: 80 }, ...timing },
      { tcpSocket: { port: 80 }, ...timing }
    ]
    const unknown = { ...main, image: 'example.com/unknown:1' }
    const cluster = clusterOf()
    cluster.create('a', { containers: [{ ...unknown, readinessProbe: http, livenessProbe: http }] }, web)
    cluster.create('tcp', { containers: [{ ...unknown, readinessProbe: tcp, livenessProbe: tcp }] }, web)
    cluster.create('other', { containers: [{ ...unknown, readinessProbe: http, livenessProbe: http }] })
    cluster.until('ready', () => ['a', 'tcp', 'other'].every(name => cluster.ready(name)))
    setFaults(cluster, { effect: 'pause', pods: byLabel })
    cluster.until('unready', () => !cluster.ready('a'))
    cluster.until('restarted', () => cluster.status('a')?.restartCount === 1)
    t.equal(cluster.status('a')?.lastState?.terminated?.exitCode, 137)
    for (const name of ['tcp', 'other']) t.hasStrict(cluster.status(name), { ready: true, restartCount: 0 })
    setFaults(cluster)
    cluster.until('ready again', () => cluster.ready('a'))
  })

  t.test(`${runtime}: a readiness fault makes a pod unready, and liveness and startup faults restart it`, async t => {
    const probe = { tcpSocket: { port: 80 }, periodSeconds: 1, failureThreshold: 2 }
    const probed = {
      ...main,
      image: 'example.com/unknown:1',
      readinessProbe: probe,
      livenessProbe: probe,
      startupProbe: probe
    }
    const cluster = clusterOf()
    cluster.create('a', { containers: [probed], terminationGracePeriodSeconds: 1 })
    cluster.until('ready', () => cluster.ready('a'))
    setFaults(cluster, { effect: 'probe', probe: 'readiness', pods: byName })
    cluster.advance(5_000)
    t.hasStrict(cluster.status('a'), { ready: false, restartCount: 0 })
    setFaults(
      cluster,
      { effect: 'probe', probe: 'liveness', pods: byName },
      { effect: 'probe', probe: 'startup', pods: byName }
    )
    awaitWaitingReason(cluster, 'a', 'CrashLoopBackOff')
    const events = cluster.events('a').filter(event => /^(Unhealthy|Killing)/.test(event))
    t.strictSame(events.sort(), [
      'Killing: Container main failed liveness probe, will be restarted',
      'Killing: Container main failed startup probe, will be restarted',
      ...['Liveness', 'Readiness', 'Startup'].map(
        kind => `Unhealthy: ${kind} probe failed: a fault of \`kabuki chaos\` is in force`
      )
    ])
    setFaults(cluster)
    cluster.until('healed', () => cluster.ready('a'))
  })

  t.test(`${runtime}: a pull fault blocks new pods but leaves running pods alone`, async t => {
    const cluster = clusterOf()
    cluster.create('a', { containers: [main] }, web)
    cluster.until('ready', () => cluster.ready('a'))
    setFaults(cluster, { effect: 'pull', pods: byLabel })
    cluster.create('later', { containers: [main] }, web)
    awaitWaitingReason(cluster, 'later', 'ErrImagePull')
    awaitWaitingReason(cluster, 'later', 'ImagePullBackOff')
    cluster.advance(1_000)
    t.strictSame(cluster.events('later').sort(), [
      `BackOff: Back-off pulling image "${image}"`,
      'Failed: Error: ErrImagePull',
      'Failed: Error: ImagePullBackOff',
      `Failed: Failed to pull image "${image}": failed to pull and unpack image "${image}": 503 Service Unavailable: a fault of \`kabuki chaos\` is in force`,
      `Pulling: Pulling image "${image}"`
    ])
    t.ok(cluster.ready('a'))
    setFaults(cluster)
    cluster.until('healed', () => cluster.ready('later'))
  })
}

t.test('`isPodPaused` returns false for a running pod immediately after a kubelet restart', async t => {
  const cluster = new Cluster({ args: { runtime: 'simulated' } })
  cluster.create('a', { containers: [main] })
  cluster.until('ready', () => cluster.ready('a'))
  cluster.world.killThread(kubeletAddress)
  const ask = () => cluster.world.client.call(kubeletAddress, 1000, 'isPodPaused', { namespace: 'default', name: 'a' })
  let reply = ask()
  for (let tries = 0; !reply.ok && tries < 100_000; tries++) reply = ask()
  t.strictSame(reply, { ok: true, value: false })
})
