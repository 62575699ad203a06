// Injects kills, pauses, power losses and link faults into machines, threads and actors. The tests check how the
// cluster actually behaves, and not only what the fault command reports.
//
// `npm run test:slow` runs the first two tests. KABUKI_LONG=1 runs all of them.

import { readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import t, { type Test } from 'tap'
import type { Fault as WholeFault } from '../../lib/index.js'
import { callControl, controlSocketPath } from '../../lib/io/control/node/index.js'
import type { ClusterStatusReport } from '../../lib/kubernetes/health/index.js'
import type { RunningCluster, StartOptions } from '../../lib/testing/index.js'
import { skipUnlessLong } from '../support/long.js'
import { command, portStart, runNode, statusOf, storeLeaderOf, until } from './cli-cluster-harness.js'

const { startCluster } = (await import(
  new URL('../../bundle/index.js', import.meta.url).href
)) as typeof import('../../lib/index.js')
const skip = skipUnlessLong
/** How long a fault lasts. A healthy component does its work in a few milliseconds, so this delay is easy to detect. */
const downMs = 1_000
const killAttemptsMax = 10

/** Requests work that only the target of a fault can do, and resolves when the work is done. */
type Work = (cluster: RunningCluster, name: string) => Promise<unknown>

const applyWork =
  (object: (name: string) => object, isDone: (current: any) => unknown): Work =>
  async ({ client }, name) => {
    const manifest = object(name) as Parameters<typeof client.create>[0]
    await until(`${name} is done`, () =>
      client.apply(manifest).then(
        ([object]) => isDone(object),
        () => false
      )
    )
  }
const podSpec = { containers: [{ name: 'c', image: 'nginx' }] }
const pod = (spec: object) => (name: string) => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name },
  spec: { ...podSpec, ...spec }
})
const deployment = (name: string) => ({
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  metadata: { name },
  spec: {
    replicas: 0,
    selector: { matchLabels: { name } },
    template: { metadata: { labels: { name } }, spec: podSpec }
  }
})
const writeWork = applyWork(
  name => ({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name } }),
  () => true
)
const rolloutWork = applyWork(deployment, ({ status }) => status.observedGeneration === 1)
const schedulingWork = applyWork(
  pod({ nodeSelector: { no: 'where' } }),
  ({ status }) => status.conditions !== undefined
)
const podWorkOn = (nodeName: string): Work => applyWork(pod({ nodeName }), ({ status }) => status.phase === 'Running')

type Fault = Omit<WholeFault, 'targets'>
const killAndPauseFaults: readonly Fault[] = [
  { action: 'kill', stayDown: true },
  { action: 'kill', forMs: downMs },
  { action: 'pause' },
  { action: 'pause', forMs: downMs }
]
const faultsWithPowerLoss: readonly Fault[] = [
  ...killAndPauseFaults,
  { action: 'kill', power: true },
  { action: 'kill', power: true, stayDown: true }
]
const faultsWithLinkFailures: readonly Fault[] = [
  ...faultsWithPowerLoss,
  { action: 'cut' },
  { action: 'slow', delayMs: downMs }
]

let count = 0
const nextWorkName = (): string => `work-${++count}`
const control = ({ dataDir }: RunningCluster, method: string, params = {}): Promise<unknown> =>
  callControl(controlSocketPath(dataDir), { method, params }, 60_000)
const actorOf = async (cluster: RunningCluster, address: string) =>
  (await statusOf(cluster)).actors.find(actor => actor.address === address)

async function start(t: Test, options: StartOptions): Promise<RunningCluster> {
  const cluster = await startCluster({ port: portStart, ...options })
  t.teardown(() => cluster.stop())
  return cluster
}

/** Asserts that `work` completes only after the fault has ended. `duringFault` runs while the fault is active. */
async function assertFaultBlocksWork(
  t: Test,
  cluster: RunningCluster,
  target: string,
  work: Work,
  fault: Fault,
  duringFault?: () => Promise<unknown>
) {
  await work(cluster, nextWorkName())
  const startedMs = performance.now()
  await cluster.break({ ...fault, targets: [target] })
  const done = work(cluster, nextWorkName()).then(() => performance.now())
  await duringFault?.()
  const endsItself = fault.forMs !== undefined || (fault.power === true && fault.stayDown !== true)
  if (!endsItself) await sleep(downMs)
  const faultEndMs = endsItself ? startedMs + downMs : performance.now()
  if (!endsItself)
    await cluster.break({ action: ['cut', 'slow'].includes(fault.action) ? 'heal' : 'resume', targets: [target] })
  t.ok((await done) >= faultEndMs, `${JSON.stringify(fault)} stops ${target}`)
}

async function assertFaultsBlockWork(
  t: Test,
  cluster: RunningCluster,
  table: readonly (readonly [string, Work, readonly Fault[]])[]
): Promise<void> {
  for (const [target, work, faults] of table)
    for (const fault of faults) await assertFaultBlocksWork(t, cluster, target, work, fault)
}

const controller = 'control-0/deployment-controller'

t.test('a controller killed with stayDown does not restart, and a powered-off machine does not respond', async t => {
  const cluster = await start(t, { threads: 'one' })
  t.equal(await actorOf(cluster, controller), undefined, 'the controller is not started before it is needed')
  t.hasStrict(await cluster.chaos.inject({ action: 'pause', targets: ['deployment-controller'] }), {
    id: 'pause-1',
    targets: [controller]
  })
  t.hasStrict(await statusOf(cluster), { faults: [{ id: 'pause-1', text: 'pause deployment-controller' }] })
  t.equal((await actorOf(cluster, controller))?.state, 'paused')
  await cluster.chaos.heal('pause-1')
  await assertFaultBlocksWork(t, cluster, controller, rolloutWork, { action: 'kill', stayDown: true }, async () => {
    await cluster.chaos.kill('control-0/controller-manager')
    await until('the next manager leads', async () => {
      const manager = await actorOf(cluster, 'control-0/controller-manager')
      return manager?.restarts === 1 && manager.leader === true
    })
    t.equal((await actorOf(cluster, controller))?.state, 'held')
  })
  await assertFaultBlocksWork(t, cluster, controller, rolloutWork, { action: 'kill', forMs: downMs })

  await cluster.chaos.kill('control-0', { power: true, stayDown: true })
  const readyzRequest = cluster.client.request('GET', '/readyz').catch(() => 'reset')
  t.equal(
    await Promise.race([readyzRequest, sleep(downMs / 2, 'silence')]),
    'silence',
    'no connection is closed or refused'
  )
  t.hasStrict(await statusOf(cluster), { machines: [{ name: 'control-0', state: 'down' }] })
  t.strictSame((await statusOf(cluster)).leaders, {})
  await cluster.chaos.resume()
  await readyzRequest
  await podWorkOn('worker-1')(cluster, nextWorkName())

  const container = (await statusOf(cluster)).actors.find(({ actor }) => actor === 'container')?.address as string
  await cluster.chaos.kill('worker-1/kube-proxy', { stayDown: true })
  await cluster.client.apply(pod({ containers: [{ name: 'c', image: 'example.com/none' }] })('broken'))
  await cluster.client.until(pod({})('broken'), current =>
    current?.status?.containerStatuses?.[0].state.waiting?.reason.includes('Image')
  )
  const { problems } = JSON.parse(
    (await runNode([command, 'status', '-o', 'json', '--data-dir', cluster.dataDir])).stdout
  ) as ClusterStatusReport
  t.strictSame(
    problems.filter(({ level }) => level === 'bad').map(({ subject }) => subject),
    ['worker-1/kube-proxy', 'pods/default/broken']
  )
  await cluster.chaos.pause('worker-1/shim')
  const rejectedCases: [Fault, string[], RegExp][] = [
    [{ action: 'kill' }, [container], /is in the paused thread worker-1\/shim/],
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
  for (const [fault, targets, expectedError] of rejectedCases)
    await t.rejects(cluster.break({ ...fault, targets }), expectedError)
  await cluster.chaos.resume('worker-1')
  await t.rejects(cluster.chaos.kill(container, { forMs: 1 }), /cannot be kept down/)
})

t.test('a `kill` fault does not undo an earlier pause or power loss', { skip: skipUnlessLong }, async t => {
  const cluster = await start(t, { nodes: 2, stores: 1 })
  await assertFaultBlocksWork(t, cluster, 'worker-2', podWorkOn('worker-2'), { action: 'pause' }, async () => {
    t.match(
      await cluster.chaos.kill('worker-1/kubelet,worker-1/kube-proxy,worker-2/kubelet,worker-2/kube-proxy'),
      /killed thread worker-1\/kubelet.*killed thread worker-2\/kube-proxy/s
    )
    await cluster.chaos.kill('worker-1')
    await podWorkOn('worker-1')(cluster, nextWorkName())
  })
  await assertFaultBlocksWork(t, cluster, controller, rolloutWork, { action: 'pause' }, () =>
    cluster.chaos.kill(controller)
  )

  await cluster.chaos.kill('control-0/apiserver', { power: true, stayDown: true })
  await cluster.chaos.kill('control-0/apiserver', { forMs: 1 })
  const readyzRequest = cluster.client.request('GET', '/readyz').catch(() => 'reset')
  t.equal(
    await Promise.race([readyzRequest, sleep(downMs / 2, 'silence')]),
    'silence',
    'no connection is closed or refused'
  )
  const { stdout } = await runNode([command, 'down', '--data-dir', cluster.dataDir])
  t.match(stdout, /^stopped\ndiscarded 1 fault.*\n {2}kill-\d+: kill control-0\/apiserver --stay-down --power\n$/)
})

t.test('faults stop machines, threads and controllers, and spare other nodes in a shared thread', { skip }, async t => {
  const cluster = await start(t, { nodes: 10 })
  await assertFaultsBlockWork(t, cluster, [
    ['control-0', writeWork, faultsWithPowerLoss],
    ['control-0/store', writeWork, faultsWithPowerLoss],
    ['control-0/apiserver', writeWork, faultsWithPowerLoss],
    ['control-0/scheduler', schedulingWork, faultsWithPowerLoss],
    ['control-0/controller-manager', rolloutWork, faultsWithPowerLoss],
    [controller, rolloutWork, killAndPauseFaults],
    ['worker-1', podWorkOn('worker-1'), faultsWithLinkFailures],
    ['worker-2/kubelet', podWorkOn('worker-2'), faultsWithPowerLoss],
    ['worker-3/containers', podWorkOn('worker-3'), faultsWithPowerLoss],
    ['worker-3/shim', podWorkOn('worker-3'), faultsWithPowerLoss],
    ['root/kubelet-9-10', podWorkOn('worker-9'), faultsWithPowerLoss]
  ])
  for (const [target, faults] of [
    ['worker-9', faultsWithLinkFailures] as const,
    ['worker-9/kubelet', faultsWithPowerLoss] as const
  ])
    for (const fault of faults)
      await assertFaultBlocksWork(t, cluster, target, podWorkOn('worker-9'), fault, () =>
        podWorkOn('worker-10')(cluster, nextWorkName())
      )
  await applyWork(
    pod({ nodeName: 'worker-5', containers: [{ name: 'c', image: 'busybox', command: ['sleep', '1h'] }] }),
    ({ status }) => status.phase === 'Running'
  )(cluster, 'shell')
  const shell = (await statusOf(cluster)).actors.find(({ pod }) => pod === 'default/shell')?.address as string
  await t.rejects(cluster.chaos.pause(shell), /cannot be paused alone/)
  await cluster.chaos.kill(shell)
  await cluster.client.until(pod({})('shell'), current => current?.status?.containerStatuses?.[0].restartCount === 1)

  const hasDiskPressure = (node: any): boolean =>
    node.status.conditions.some(({ type, status }: any) => type === 'DiskPressure' && status === 'True')
  for (const name of ['worker-6', 'worker-10']) {
    await cluster.break({ action: 'exhaust', targets: [name, 'disk'] })
    await cluster.client.until({ apiVersion: 'v1', kind: 'Node', metadata: { name } }, hasDiskPressure)
    await cluster.break({ action: 'shutdown', targets: [name], graces: [{ priority: 0, seconds: 1 }] })
    await until(`${name} is off`, async () => (await actorOf(cluster, `${name}/kubelet`))?.state === 'held')
  }
  await podWorkOn('worker-9')(cluster, nextWorkName())

  for (const action of ['kill', 'pause'] as const) {
    await cluster.break({ action, targets: ['worker-4'], forMs: downMs / 2 })
    await cluster.chaos.resume('worker-4')
    await cluster.break({ action, targets: ['worker-4'], stayDown: action === 'kill' })
    await sleep(downMs)
    t.not(
      (await actorOf(cluster, 'worker-4/kubelet'))?.state,
      'running',
      `the timer of an earlier ${action} does not end a later one`
    )
    await cluster.chaos.resume()
  }
})

t.test('faults stop individual actors of a control plane that runs in one thread', { skip }, async t => {
  await assertFaultsBlockWork(t, await start(t, { threads: 'one' }), [
    ['control-0/main', writeWork, faultsWithPowerLoss],
    ['control-0/store', writeWork, faultsWithPowerLoss],
    ['control-0/apiserver', writeWork, faultsWithPowerLoss],
    ['control-0/scheduler', schedulingWork, faultsWithPowerLoss],
    ['control-0/controller-manager', rolloutWork, faultsWithPowerLoss]
  ])
})

t.test(
  'the API survives the loss of one of two apiservers, and faults affect store members added later',
  { skip },
  async t => {
    const cluster = await start(t, { apiservers: 2, nodes: 0 })
    await cluster.chaos.kill('control-1', { power: true, stayDown: true })
    await writeWork(cluster, nextWorkName())
    await cluster.chaos.resume()
    const operate = async operation => (await control(cluster, 'operateStore', operation)).ok
    t.ok(await operate({ action: 'add', address: 'control-2/store', isLearner: true }))
    await until('the learner is promoted', () => operate({ action: 'promote', address: 'control-2/store' }))
    // With two members, a majority needs both.
    await assertFaultsBlockWork(t, cluster, [
      ['control-2', writeWork, faultsWithLinkFailures],
      ['control-2/store', writeWork, faultsWithPowerLoss]
    ])
    t.ok(await operate({ action: 'move-leader', address: 'control-2/store' }))
    t.ok(await operate({ action: 'remove', address: 'control-0/store' }))
    await until('status does not report the removed member as a problem', async () => {
      const { stdout } = await runNode([command, 'status', '--data-dir', cluster.dataDir])
      return (await actorOf(cluster, 'control-0/store'))?.state === 'down' && /problems +none/.test(stdout)
    })
  }
)

function lastTermLedBy({ dataDir }: RunningCluster, address: string): number {
  const elections = [...readFileSync(`${dataDir}/logs/${address}.log`, 'utf8').matchAll(/became leader.*term\D+(\d+)/g)]
  return Number(elections.at(-1)?.[1] ?? 0)
}

/**
 * Kills `store:leader`, and returns who led and who was hit. An attempt is repeated if an election came between the
 * two.
 */
async function killStoreLeader(cluster: RunningCluster) {
  for (let attempt = 1; ; attempt++) {
    const { address: leader, term } = await storeLeaderOf(cluster)
    const { id, targets } = await cluster.chaos.inject({ action: 'kill', stayDown: true, targets: ['store:leader'] })
    const wasSuperseded = targets.some(target => target !== leader && lastTermLedBy(cluster, target) > term)
    if (!wasSuperseded || attempt === killAttemptsMax) return { leader, targets }
    await cluster.chaos.heal(id)
  }
}

t.test('faults can target a leader, a zone or a random sample, and can all be healed at once', { skip }, async t => {
  const cluster = await start(t, { stores: 3, schedulers: 2, nodes: 4, zones: ['a', 'b'] })
  const { chaos } = cluster
  const injectAndGetTargets = async (fault: Fault, ...targets: string[]) =>
    (await chaos.inject({ ...fault, targets })).targets
  const waitForFaultsToEnd = () =>
    until('the faults have ended by themselves', async () => (await chaos.list()).faults.length === 0)
  // The second kill has a different leader to find than the first.
  for (let round = 0; round < 2; round++) {
    const { leader, targets } = await killStoreLeader(cluster)
    t.strictSame(targets, [leader], 'the fault hits the member that leads the store')
    await writeWork(cluster, nextWorkName())
    await chaos.resume('store:leader')
    await until('the former store leader runs again', async () => (await actorOf(cluster, leader))?.state === 'running')
  }
  const scheduler = await until('a scheduler leads', async () => (await statusOf(cluster)).leaders.scheduler)
  t.strictSame(await injectAndGetTargets({ action: 'kill', stayDown: true }, 'scheduler:leader'), [scheduler])
  await schedulingWork(cluster, nextWorkName())
  await chaos.resume('scheduler:leader')
  await until(
    'the former scheduler leader runs again',
    async () => (await actorOf(cluster, scheduler))?.state === 'running'
  )

  const pauseRandomKubelets = async () => {
    const targets = await injectAndGetTargets({ action: 'pause', pick: '50%', seed: 7, forMs: 1 }, 'worker-*/kubelet')
    await waitForFaultsToEnd()
    return targets
  }
  t.strictSame(await pauseRandomKubelets(), await pauseRandomKubelets())
  t.strictSame(await injectAndGetTargets({ action: 'terminate', forMs: downMs }, 'zone/b'), ['worker-2', 'worker-4'])
  await waitForFaultsToEnd()
  await podWorkOn('worker-2')(cluster, nextWorkName())

  const injectManyFaults = async (): Promise<void> => {
    await chaos.exhaust('worker-1', 'disk')
    await chaos.terminate('worker-2')
    await chaos.shutdown('worker-3')
    await chaos.cut('*', '*')
    await chaos.kill('worker-4,control-1', { power: true, stayDown: true })
    await chaos.kill('job-controller', { stayDown: true })
    await chaos.pause('control-0,control-2,worker-1,root/fabric,root/cluster,root/worker-2,root/control-1')
  }
  await injectManyFaults()
  const { stdout } = await runNode([command, 'chaos', 'list', '--data-dir', cluster.dataDir])
  t.match(stdout, /^active +exhaust-\d+: exhaust worker-1 disk; warning: .*\n.*\n +terminate-/m)
  await chaos.heal({ all: true })
  const { faults, cuts } = await statusOf(cluster)
  t.strictSame([faults, cuts], [[], []])
  // worker-1 is left out because, like upstream's kubelet, it rejects pods for five minutes after disk pressure.
  for (const work of [writeWork, rolloutWork, schedulingWork, ...[2, 3, 4].map(at => podWorkOn(`worker-${at}`))])
    await work(cluster, nextWorkName())
  await injectManyFaults()
  t.match(
    (await runNode([command, 'down', '--data-dir', cluster.dataDir])).stdout,
    /^stopped\ndiscarded 7 faults.*\n {2}exhaust-\d+: exhaust worker-1 disk\n/
  )
})
