// Tests in virtual time how long a kubelet takes, with upstream's timing and with quick timing.

import t from 'tap'
import { ignoresStopSignal } from '../../../../lib/kubernetes/container-environment/index.js'
import { nextBackOffEntry, reducedBackOff } from '../../../../lib/kubernetes/kubelet/crash-back-off.js'
import { restartAtMs } from '../../../../lib/kubernetes/kubelet/sync-retries.js'
import { timingOf } from '../../../../lib/kubernetes/topology/timing.js'
import { Cluster, kubeletAddress } from './single-node-cluster.js'

const quick = timingOf({ timing: 'quick' }).kubelet
const pods = '/api/v1/namespaces/default/pods'
const web = { name: 'web', image: 'nginx' }
const tcpSocket = { port: 80 }

/** The kubelet is old enough to start its tickers without jitter. */
function startNode(args = {}): Cluster {
  const cluster = new Cluster({ args: { runtime: 'simulated', ...args } })
  cluster.advance(20_000)
  return cluster
}

function secondsUntil(cluster: Cluster, condition: () => boolean): number {
  const fromMs = cluster.world.nowMs
  cluster.until(String(condition), condition)
  return (cluster.world.nowMs - fromMs) / 1000
}

const isNear = (seconds: number, earliest: number, spread: number): boolean =>
  seconds > earliest - 0.1 && seconds < earliest + spread + 0.1

for (const [name, probes, upstreamS, quickS] of [
  ['no probe', {}, 0, 0],
  ['a readiness probe', { readinessProbe: { tcpSocket } }, 0, 0],
  ['a delay below the period', { readinessProbe: { tcpSocket, initialDelaySeconds: 5 } }, 10, 5],
  ['a delay above the period', { readinessProbe: { tcpSocket, initialDelaySeconds: 15 } }, 20, 15],
  ['a startup probe', { startupProbe: { tcpSocket }, readinessProbe: { tcpSocket } }, 10, 0]
] as const)
  t.test(`a pod with ${name} is ready after ${upstreamS} s and a relist, or ${quickS} s with quick timing`, async t => {
    const [upstream, shortened] = [undefined, quick].map(timing => {
      const cluster = startNode({ timing })
      cluster.create('web', { containers: [{ ...web, ...probes }] })
      return secondsUntil(cluster, () => cluster.ready('web'))
    })
    t.ok(isNear(upstream, upstreamS, 1), `${upstream} s`)
    t.ok(isNear(shortened, quickS, 0), `${shortened} s`)
  })

t.test('a probe that takes longer than its period runs once at a time', async t => {
  const cluster = startNode({ runtime: 'stand-in' })
  const readinessProbe = { exec: { command: ['sleep', '5'] }, periodSeconds: 1, timeoutSeconds: 9, successThreshold: 3 }
  cluster.create('web', { containers: [{ name: 'web', image: 'busybox', command: ['sleep', '1000'], readinessProbe }] })
  cluster.until('it runs', () => cluster.pod('web')?.status?.phase === 'Running')
  const seconds = secondsUntil(cluster, () => cluster.ready('web'))
  t.ok(isNear(seconds, 15, 0), `three probes take ${seconds} s`)
})

t.test('a start, an exit and the end of a pod are each seen at the next relist', async t => {
  const cluster = startNode()
  cluster.create('marker', { containers: [web] })
  cluster.until('a relist has just passed', () => cluster.ready('marker'))
  cluster.create('job', { containers: [web], restartPolicy: 'Never' })
  const waits = [secondsUntil(cluster, () => cluster.ready('job'))]
  cluster.world.client.tell(kubeletAddress, 'killPod', { namespace: 'default', name: 'job' })
  waits.push(secondsUntil(cluster, () => !cluster.ready('job')))
  waits.push(secondsUntil(cluster, () => cluster.pod('job')?.status?.phase === 'Failed'))
  cluster.call('DELETE', `${pods}/marker`, {})
  waits.push(secondsUntil(cluster, () => cluster.pod('marker')?.status?.phase === 'Succeeded'))
  waits.push(secondsUntil(cluster, () => cluster.pod('marker') === undefined))
  t.strictSame(waits.map(Math.round), [1, 1, 1, 0, 1], 'only the exit of a container that it stops is seen at once')
})

t.test('a simulated `sleep` takes its whole grace period, except with quick timing', async t => {
  const seconds = [undefined, quick].map(timing => {
    const cluster = startNode({ timing })
    cluster.create('idle', { containers: [{ name: 'idle', image: 'busybox', args: ['sleep', '3600'] }] })
    cluster.until('it runs', () => cluster.ready('idle'))
    cluster.call('DELETE', `${pods}/idle`, {})
    return secondsUntil(cluster, () => cluster.pod('idle') === undefined)
  })
  t.ok(isNear(seconds[0], 30, 1), `${seconds[0]} s`)
  t.ok(isNear(seconds[1], 0, 0), `${seconds[1]} s`)
})

t.test('a command shows whether its PID 1 has a handler', async t => {
  const ignores = (command: string[], spec = {}) => ignoresStopSignal(spec, { command })
  for (const script of ['sleep 9', 'while true; do date; done', 'echo hi && exec tail -f /dev/null', 'work & wait'])
    t.ok(ignores(['/bin/sh', '-ec', script]), script)
  for (const script of ['trap exit TERM; sleep 9 & wait', 'sleep 1; exec nginx', 'nginx'])
    t.notOk(ignores(['sh', '-c', script]), script)
  t.notOk(ignores([]))
  t.notOk(ignores(['sleep', '9'], { shareProcessNamespace: true }))
})

t.test('a node pulls one image at a time, and a pull fails above the rate', async t => {
  const start = (timing = {}): [Cluster, string[]] => {
    const cluster = startNode({ runtime: 'stand-in', timing })
    const names = Array.from({ length: 15 }, (_, index) => `web-${index}`)
    for (const name of names) cluster.create(name, { containers: [{ ...web, imagePullPolicy: 'Always' }] })
    cluster.advance(6_000)
    return [cluster, names.flatMap(name => cluster.events(name))]
  }
  const [cluster, events] = start()
  t.match(cluster.events('web-14').join('\n'), /pulled image "nginx" in 20\dms \([23]\.?\d*s including waiting\)/)
  t.notMatch(events.join('\n'), /QPS/)
  t.match(start({ standInPullMs: 0 })[1].join('\n'), /Failed to pull image "nginx": pull QPS exceeded/)
})

t.test('a mounted ConfigMap changes at the periodic sync of its pod, or when the pod is edited', async t => {
  const cluster = startNode({ runtime: 'stand-in' })
  const path = '/api/v1/namespaces/default/configmaps'
  const metadata = { name: 'c', namespace: 'default' }
  cluster.call('POST', path, { apiVersion: 'v1', kind: 'ConfigMap', metadata, data: { key: 'first' } })
  const app = {
    name: 'app',
    image: 'busybox',
    command: ['sleep', '1000'],
    volumeMounts: [{ name: 'c', mountPath: '/c' }]
  }
  cluster.create('web', { containers: [app], volumes: [{ name: 'c', configMap: { name: 'c' } }] })
  cluster.until('it runs', () => cluster.ready('web'))
  const query = { namespace: 'default', pod: 'web', container: 'app', argv: ['cat', '/c/key'], timeoutMs: 1_000 }
  const shows = (text: string) => () =>
    Buffer.from(cluster.world.client.call(kubeletAddress, 2_000, 'exec', query).value.stdout).includes(text)
  cluster.call('PATCH', `${path}/c`, { data: { key: 'second' } })
  cluster.advance(59_000)
  t.notOk(shows('second')())
  cluster.advance(32_000)
  t.ok(shows('second')())
  cluster.call('PATCH', `${path}/c`, { data: { key: 'third' } })
  cluster.advance(100)
  cluster.call('PATCH', `${pods}/web`, { metadata: { annotations: { refresh: 'now' } } })
  t.ok(isNear(secondsUntil(cluster, shows('third')), 0, 0))
})

t.test('a crashed container restarts at the first sync after its back-off', async t => {
  const restartS = (isAtEnd: boolean, random: number, backOffS: number): number => {
    const schedule = { ctx: { random: () => random }, timing: { syncJitter: 0.5 }, gates: { has: () => isAtEnd } }
    return restartAtMs(schedule, 0, backOffS * 1000) / 1000
  }
  t.strictSame([restartS(false, 0, 20), restartS(false, 1, 20), restartS(false, 0, 1)], [20, 30, 10], 'in 1.34')
  t.strictSame([restartS(true, 0, 1), restartS(true, 1, 20), restartS(true, 1, 300)], [1, 30, 315], 'since 1.35')
})

t.test('the reduced back-off is also reset only after ten minutes', async t => {
  const delayAfter = (ms: number) => nextBackOffEntry({ delayMs: 8_000, updatedAtMs: 0 }, ms, reducedBackOff).delayMs
  t.strictSame([delayAfter(600_000), delayAfter(600_001)], [16_000, 1_000])
})
