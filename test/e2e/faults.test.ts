// Injects each fault into each kind of target. The tests check how the cluster actually behaves, and do not rely on
// what the fault command reports.
//
// `npm test` injects faults into a controller and cuts the power of a machine. KABUKI_LONG=1 runs all combinations.

import { setTimeout as sleep } from 'node:timers/promises'
import t, { type Test } from 'tap'
import type { ChaosParams } from '../../lib/index.js'
import { callControl, controlSocketPath } from '../../lib/io/control/node/index.js'
import type { ClusterStatus, JudgedStatus } from '../../lib/kubernetes/health/index.js'
import type { RunningCluster, StartOptions } from '../../lib/testing/index.js'
import { unlessLong } from '../long.js'
import { command, portStart, runNode, until } from './cluster.js'

const { startCluster } = (await import(new URL('../../bundle/index.js', import.meta.url).href)) as typeof import('../../lib/index.js')
const skip = unlessLong
const timeout = 900_000
/** How long a fault lasts. A healthy component does its work in a few milliseconds, so this delay is easy to detect. */
const downMs = 1_000

/** Requests work that only the target of a fault can do, and resolves when the work is done. */
type Work = (cluster: RunningCluster, name: string) => Promise<unknown>

const made =
  (object: (name: string) => object, isDone: (made: any) => unknown): Work =>
  async ({ client }, name) => {
    const asked = object(name) as Parameters<typeof client.create>[0]
    await until(`${name} is done`, () =>
      client.apply(asked).then(
        ([object]) => isDone(object),
        () => false
      )
    )
  }
const podSpec = { containers: [{ name: 'c', image: 'nginx' }] }
const pod = (spec: object) => (name: string) => ({ apiVersion: 'v1', kind: 'Pod', metadata: { name }, spec: { ...podSpec, ...spec } })
const deployment = (name: string) => ({
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  metadata: { name },
  spec: { replicas: 0, selector: { matchLabels: { name } }, template: { metadata: { labels: { name } }, spec: podSpec } }
})
const writes = made(
  name => ({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name } }),
  () => true
)
const rollsOut = made(deployment, ({ status }) => status.observedGeneration === 1)
const schedules = made(pod({ nodeSelector: { no: 'where' } }), ({ status }) => status.conditions !== undefined)
const runsOn = (nodeName: string): Work => made(pod({ nodeName }), ({ status }) => status.phase === 'Running')

type Fault = Omit<ChaosParams, 'targets'>
const lasting: readonly Fault[] = [
  { action: 'kill', stayDown: true },
  { action: 'kill', forMs: downMs },
  { action: 'pause' },
  { action: 'pause', forMs: downMs }
]
const powered: readonly Fault[] = [...lasting, { action: 'kill', power: true }, { action: 'kill', power: true, stayDown: true }]
const linked: readonly Fault[] = [...powered, { action: 'cut' }, { action: 'slow', delayMs: downMs }]

let count = 0
const next = (): string => `work-${++count}`
const ask = ({ dataDir }: RunningCluster, method: string, params = {}): Promise<unknown> =>
  callControl(controlSocketPath(dataDir), { method, params }, 60_000)
const statusOf = (cluster: RunningCluster): Promise<ClusterStatus> => ask(cluster, 'status') as Promise<ClusterStatus>
const actorOf = async (cluster: RunningCluster, address: string) => (await statusOf(cluster)).actors.find(one => one.address === address)

async function start(t: Test, options: StartOptions): Promise<RunningCluster> {
  const cluster = await startCluster({ port: portStart, ...options })
  t.teardown(() => cluster.stop())
  return cluster
}

/** Asserts that `work` completes only after the fault has ended. `meanwhile` runs while the fault is active. */
async function strike(t: Test, cluster: RunningCluster, target: string, work: Work, fault: Fault, meanwhile?: () => Promise<unknown>) {
  await work(cluster, next())
  const beganMs = performance.now()
  await cluster.break({ ...fault, targets: [target] })
  const done = work(cluster, next()).then(() => performance.now())
  await meanwhile?.()
  const endsItself = fault.forMs !== undefined || (fault.power === true && fault.stayDown !== true)
  if (!endsItself) await sleep(downMs)
  const overMs = endsItself ? beganMs + downMs : performance.now()
  if (!endsItself) await cluster.break({ action: ['cut', 'slow'].includes(fault.action) ? 'heal' : 'resume', targets: [target] })
  t.ok((await done) >= overMs, `${JSON.stringify(fault)} stops ${target}`)
}

async function strikeAll(t: Test, cluster: RunningCluster, table: readonly (readonly [string, Work, readonly Fault[]])[]): Promise<void> {
  for (const [target, work, faults] of table) for (const fault of faults) await strike(t, cluster, target, work, fault)
}

const controller = 'control-0/deployment-controller'

t.test('a killed controller stays down, and a machine without power does not respond', { timeout }, async t => {
  const cluster = await start(t, { threads: 'one' })
  t.equal(await actorOf(cluster, controller), undefined, 'the controller is not started before it is needed')
  t.hasStrict(await cluster.chaos.inject({ action: 'pause', targets: ['deployment-controller'] }), { id: 'pause-1', targets: [controller] })
  t.hasStrict(await statusOf(cluster), { faults: [{ id: 'pause-1', text: 'pause deployment-controller' }] })
  t.equal((await actorOf(cluster, controller))?.state, 'paused')
  await cluster.chaos.heal('pause-1')
  await strike(t, cluster, controller, rollsOut, { action: 'kill', stayDown: true }, async () => {
    await cluster.chaos.kill('control-0/controller-manager')
    await until('the next manager leads', async () => {
      const manager = await actorOf(cluster, 'control-0/controller-manager')
      return manager?.restarts === 1 && manager.leader === true
    })
    t.equal((await actorOf(cluster, controller))?.state, 'held')
  })
  await strike(t, cluster, controller, rollsOut, { action: 'kill', forMs: downMs })

  await cluster.chaos.kill('control-0', { power: true, stayDown: true })
  const asked = cluster.client.request('GET', '/readyz').catch(() => 'reset')
  t.equal(await Promise.race([asked, sleep(downMs / 2, 'silence')]), 'silence', 'no connection is closed or refused')
  t.hasStrict(await statusOf(cluster), { machines: [{ name: 'control-0', state: 'down' }] })
  t.strictSame((await statusOf(cluster)).leaders, {})
  await cluster.chaos.resume()
  await asked
  await runsOn('worker-1')(cluster, next())

  const container = (await statusOf(cluster)).actors.find(({ actor }) => actor === 'container')?.address as string
  await cluster.chaos.kill('worker-1/kube-proxy', { stayDown: true })
  await cluster.client.apply(pod({ containers: [{ name: 'c', image: 'example.com/none' }] })('broken'))
  await cluster.client.until(pod({})('broken'), made => made?.status?.containerStatuses?.[0].state.waiting?.reason.includes('Image'))
  const { problems } = JSON.parse((await runNode([command, 'status', '-o', 'json', '--data-dir', cluster.dataDir])).stdout) as JudgedStatus
  t.strictSame(
    problems.filter(({ level }) => level === 'bad').map(({ subject }) => subject),
    ['worker-1/kube-proxy', 'pods/default/broken']
  )
  await cluster.chaos.pause('worker-1/containers')
  const refusals: [Fault, string[], RegExp][] = [
    [{ action: 'kill' }, [container], /is in the paused thread worker-1\/containers/],
    [{ action: 'kill' }, ['worker-1/kube-proxy'], /is already down/],
    [{ action: 'kill', power: true }, [controller], /has no power of its own/],
    [{ action: 'kill' }, ['root/cluster'], /supervises the others/],
    [{ action: 'pause' }, ['root/main'], /is the thread that injects faults/],
    [{ action: 'cut' }, ['worker-1', 'worker-1'], /has no link to itself/],
    [{ action: 'cut' }, ['worker-7'], /there is no machine/],
    [{ action: 'cut', power: true }, ['worker-1'], /cut has no option power/],
    [{ action: 'kill', forMs: 2 ** 31 }, ['worker-1'], /at most 24 days/],
    [{ action: 'kill' }, ['worker-1', 'control-0'], /one target at most/],
    [{ action: 'exhaust' }, ['control-0', 'disk'], /is not a node/],
    [{ action: 'terminate' }, ['worker-1'], /no cloud runs/]
  ]
  for (const [fault, targets, says] of refusals) await t.rejects(cluster.break({ ...fault, targets }), says)
  await cluster.chaos.resume('worker-1')
  await t.rejects(cluster.chaos.kill(container, { forMs: 1 }), /cannot be kept down/)
})

t.test('a kill does not end a pause, and a short kill does not end a power loss', { timeout }, async t => {
  const cluster = await start(t, { nodes: 2, stores: 1 })
  await strike(t, cluster, 'worker-2', runsOn('worker-2'), { action: 'pause' }, async () => {
    t.match(await cluster.chaos.kill('root/nodes-1-2'), /killed thread worker-1\/kubelet.*killed thread worker-2\/kube-proxy/s)
    await cluster.chaos.kill('worker-1')
    await runsOn('worker-1')(cluster, next())
  })
  await strike(t, cluster, controller, rollsOut, { action: 'pause' }, () => cluster.chaos.kill(controller))

  await cluster.chaos.kill('control-0/apiserver', { power: true, stayDown: true })
  await cluster.chaos.kill('control-0/apiserver', { forMs: 1 })
  const asked = cluster.client.request('GET', '/readyz').catch(() => 'reset')
  t.equal(await Promise.race([asked, sleep(downMs / 2, 'silence')]), 'silence', 'no connection is closed or refused')
  const { stdout } = await runNode([command, 'down', '--data-dir', cluster.dataDir])
  t.match(stdout, /^stopped\ndiscarded 1 fault.*\n {2}kill-\d+: kill control-0\/apiserver --stay-down --power\n$/)
})

t.test('faults stop machines, threads and controllers, and spare other nodes in a shared thread', { skip, timeout }, async t => {
  const cluster = await start(t, { nodes: 10 })
  await strikeAll(t, cluster, [
    ['control-0', writes, powered],
    ['control-0/store', writes, powered],
    ['control-0/apiserver', writes, powered],
    ['control-0/scheduler', schedules, powered],
    ['control-0/controller-manager', rollsOut, powered],
    [controller, rollsOut, lasting],
    ['worker-1', runsOn('worker-1'), linked],
    ['worker-2/kubelet', runsOn('worker-2'), powered],
    ['worker-3/containers', runsOn('worker-3'), powered],
    ['root/kubelet-9-10', runsOn('worker-9'), powered]
  ])
  for (const [target, faults] of [['worker-9', linked] as const, ['worker-9/kubelet', powered] as const])
    for (const fault of faults) await strike(t, cluster, target, runsOn('worker-9'), fault, () => runsOn('worker-10')(cluster, next()))
  await made(
    pod({ nodeName: 'worker-5', containers: [{ name: 'c', image: 'busybox', command: ['sleep', '1h'] }] }),
    ({ status }) => status.phase === 'Running'
  )(cluster, 'shell')
  const shell = (await statusOf(cluster)).actors.find(({ pod }) => pod === 'default/shell')?.address as string
  await t.rejects(cluster.chaos.pause(shell), /cannot be paused alone/)
  await cluster.chaos.kill(shell)
  await cluster.client.until(pod({})('shell'), made => made?.status?.containerStatuses?.[0].restartCount === 1)

  const isPressed = (made: any): boolean =>
    made.status.conditions.some(({ type, status }: any) => type === 'DiskPressure' && status === 'True')
  for (const name of ['worker-6', 'worker-10']) {
    await cluster.break({ action: 'exhaust', targets: [name, 'disk'] })
    await cluster.client.until({ apiVersion: 'v1', kind: 'Node', metadata: { name } }, isPressed)
    await cluster.break({ action: 'shutdown', targets: [name], graces: [{ priority: 0, seconds: 1 }] })
    await until(`${name} is off`, async () => (await actorOf(cluster, `${name}/kubelet`))?.state === 'held')
  }
  await runsOn('worker-9')(cluster, next())

  for (const action of ['kill', 'pause'] as const) {
    await cluster.break({ action, targets: ['worker-4'], forMs: downMs / 2 })
    await cluster.chaos.resume('worker-4')
    await cluster.break({ action, targets: ['worker-4'], stayDown: action === 'kill' })
    await sleep(downMs)
    t.not((await actorOf(cluster, 'worker-4/kubelet'))?.state, 'running', `the timer of an earlier ${action} does not end a later one`)
    await cluster.chaos.resume()
  }
})

t.test('faults stop individual actors of a control plane that runs in one thread', { skip, timeout }, async t => {
  await strikeAll(t, await start(t, { threads: 'one' }), [
    ['control-0/main', writes, powered],
    ['control-0/store', writes, powered],
    ['control-0/apiserver', writes, powered],
    ['control-0/scheduler', schedules, powered],
    ['control-0/controller-manager', rollsOut, powered]
  ])
})

t.test('the API survives the loss of one of two apiservers, and faults affect store members added later', { skip, timeout }, async t => {
  const cluster = await start(t, { apiservers: 2, nodes: 0 })
  await cluster.chaos.kill('control-1', { power: true, stayDown: true })
  await writes(cluster, next())
  await cluster.chaos.resume()
  await ask(cluster, 'members', { action: 'add', address: 'control-2/store', isLearner: true })
  await until('the learner is promoted', () =>
    ask(cluster, 'members', { action: 'promote', address: 'control-2/store' }).catch(() => false)
  )
  // With two members, a majority needs both.
  await strikeAll(t, cluster, [
    ['control-2', writes, linked],
    ['control-2/store', writes, powered]
  ])
  await ask(cluster, 'members', { action: 'move-leader', address: 'control-2/store' })
  await ask(cluster, 'members', { action: 'remove', address: 'control-0/store' })
  await until('status does not report the removed member as a problem', async () => {
    const { stdout } = await runNode([command, 'status', '--data-dir', cluster.dataDir])
    return (await actorOf(cluster, 'control-0/store'))?.state === 'down' && /problems +none/.test(stdout)
  })
})

t.test('faults select targets by role, zone and seed, and heal --all and down work with many faults active', { skip, timeout }, async t => {
  const cluster = await start(t, { stores: 3, schedulers: 2, nodes: 4, zones: ['a', 'b'] })
  const { chaos } = cluster
  const hit = async (fault: Fault, ...targets: string[]) => (await chaos.inject({ ...fault, targets })).targets
  for (const role of ['store', 'scheduler']) {
    const leader = (await statusOf(cluster)).leaders[role]
    t.strictSame(await hit({ action: 'kill', stayDown: true }, `${role}:leader`), [leader])
    await (role === 'store' ? writes : schedules)(cluster, next())
    await chaos.resume(`${role}:leader`)
    await until(`the former ${role} leader runs again`, async () => (await actorOf(cluster, leader))?.state === 'running')
  }
  const drawn = () => hit({ action: 'pause', pick: '50%', seed: 7, forMs: 1 }, 'worker-*/kubelet')
  t.strictSame(await drawn(), await drawn())
  t.strictSame(await hit({ action: 'terminate', forMs: downMs }, 'zone/b'), ['worker-2', 'worker-4'])
  await until('these faults have ended by themselves', async () => (await chaos.list()).faults.length === 0)
  await runsOn('worker-2')(cluster, next())

  const breakAll = async (): Promise<void> => {
    await chaos.exhaust('worker-1', 'disk')
    await chaos.terminate('worker-2')
    await chaos.shutdown('worker-3')
    await chaos.cut('*', '*')
    await chaos.kill('worker-4,control-1', { power: true, stayDown: true })
    await chaos.kill('job-controller', { stayDown: true })
    await chaos.pause('control-0,control-2,worker-1,root/fabric,root/cluster,root/worker-2,root/control-1')
  }
  await breakAll()
  const { stdout } = await runNode([command, 'chaos', 'list', '--data-dir', cluster.dataDir])
  t.match(stdout, /^active +exhaust-\d+: exhaust worker-1 disk\n +terminate-/m)
  await chaos.heal({ all: true })
  const { faults, cuts } = await statusOf(cluster)
  t.strictSame([faults, cuts], [[], []])
  // worker-1 is left out because, like upstream's kubelet, it rejects pods for five minutes after disk pressure.
  for (const work of [writes, rollsOut, schedules, ...[2, 3, 4].map(at => runsOn(`worker-${at}`))]) await work(cluster, next())
  await breakAll()
  t.match(
    (await runNode([command, 'down', '--data-dir', cluster.dataDir])).stdout,
    /^stopped\ndiscarded 7 faults.*\n {2}exhaust-\d+: exhaust worker-1 disk\n/
  )
})
