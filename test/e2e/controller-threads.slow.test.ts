// Tests that with `controllerThreads: 'each'` every controller has its own thread, but is still paused and stopped with
// the controller manager.

import { fileURLToPath } from 'node:url'
import t from 'tap'
import { type KubernetesObject, startCluster } from '../../lib/index.js'
import { callControl, controlSocketPath } from '../../lib/io/control/node/index.js'
import type { ClusterStatus } from '../../lib/kubernetes/health/index.js'
import { skipUnlessLong } from '../support/long.js'
import { command, runNode, until } from './cli-cluster-harness.js'

const timeoutMs = 300_000
const longOnly = { timeout: timeoutMs, skip: skipUnlessLong }
const manager = 'control-0/controller-manager'
const deployments = 'control-0/deployment-controller'

const web = (replicas: number): KubernetesObject => ({
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  metadata: { name: 'web' },
  spec: {
    replicas,
    selector: { matchLabels: { app: 'web' } },
    template: { metadata: { labels: { app: 'web' } }, spec: { containers: [{ name: 'web', image: 'nginx' }] } }
  }
})

for (const threads of ['each', 'one'] as const) {
  await t.test(
    `controllers run in their own threads with threads: '${threads}'`,
    { skip: threads === 'one' && skipUnlessLong },
    async t => {
      const cluster = await startCluster({ controllerThreads: 'each', threads, runtime: 'simulated' })
      t.teardown(() => cluster.stop())
      const { client, chaos, dataDir } = cluster
      const status = () =>
        callControl(controlSocketPath(dataDir), { method: 'status', params: {} }, timeoutMs) as Promise<ClusterStatus>
      const controllers = async (state: string) =>
        (await status()).actors.filter(entry => entry.actor === 'controller' && entry.state === state)
      const threadIdOf = async (name: string) => (await status()).threads.find(entry => entry.name === name)?.threadId
      const settled = () => cluster.settled({ timeoutMs })
      const pods = async () => (await client.list('v1', 'Pod', { namespace: 'default' })).length
      const hasReady = (count: number) =>
        client.until(web(0), now => now?.status?.readyReplicas === count, { timeoutMs })
      let replicas = 0
      const scaleUp = () => client.apply(web(++replicas))

      await t.test('settled() waits for controllers whose threads are starting', async t => {
        await scaleUp()
        await settled()
        t.equal((await client.read(web(0))).status.readyReplicas, 1)
        const names = [
          (await status()).actors.find(entry => entry.address === manager),
          ...(await controllers('running'))
        ].map(entry => entry?.thread)
        const ids = (await status()).threads.filter(({ name }) => names.includes(name)).map(({ threadId }) => threadId)
        t.ok(names.includes(deployments))
        t.equal(new Set(ids).size, names.length, 'no two controllers share a thread')
      })

      const faults = {
        'a pause': () => chaos.pause(manager),
        'a kill': () => chaos.kill(manager, { stayDown: true }),
        'a power loss': () => chaos.kill(manager, { stayDown: true, power: true })
      }
      for (const [name, inject] of Object.entries(faults)) {
        await t.test(
          `${name} of the controller manager stops its controllers`,
          name === 'a pause' ? { timeout: timeoutMs } : longOnly,
          async t => {
            await inject()
            t.strictSame(await controllers('running'), [])
            await scaleUp()
            await settled()
            t.equal(await pods(), replicas - 1)
            await chaos.resume(manager)
            await hasReady(replicas)
            await settled()
          }
        )
      }

      await t.test('a fault on one controller does not affect the others', longOnly, async t => {
        const other = 'control-0/replicaset-controller'
        const before = [await threadIdOf(deployments), await threadIdOf(other)]
        await chaos.kill(deployments)
        await scaleUp()
        await hasReady(replicas)
        t.not(await threadIdOf(deployments), before[0])
        t.equal(await threadIdOf(other), before[1] ?? 'a thread')
        await chaos.pause('job-controller') // This controller has not been started yet.
        const paused = (await controllers('paused')).map(({ thread }) => thread)
        t.strictSame(paused, ['control-0/job-controller'])
        await chaos.resume()
      })

      await t.test('controller threads exit when the controller manager loses its Lease', longOnly, async t => {
        const lease = {
          apiVersion: 'coordination.k8s.io/v1',
          kind: 'Lease',
          metadata: { namespace: 'kube-system', name: 'kube-controller-manager' }
        }
        await chaos.pause(deployments)
        await client.patch({ ...lease, spec: { holderIdentity: 'another', leaseDurationSeconds: 3600 } })
        await until('the controllers stop', async () => (await controllers('running')).length === 0, timeoutMs)
        await chaos.resume()
        await until('the paused one exits too', async () => (await threadIdOf(deployments)) === undefined, timeoutMs)
        await scaleUp()
        await settled()
        t.equal(await pods(), replicas - 1)
        await client.delete(lease)
        await hasReady(replicas)
      })

      await t.test('controllers in their own threads follow clock advances and resets', longOnly, async t => {
        const template = { spec: { restartPolicy: 'Never', containers: [{ name: 'main', image: 'busybox' }] } }
        const spec = { schedule: '@every 2m', jobTemplate: { spec: { template } } }
        for (let round = 0; round < 2; round++) {
          await cluster.reset({ clock: true })
          await client.apply({ apiVersion: 'batch/v1', kind: 'CronJob', metadata: { name: 'often' }, spec })
          await settled()
          t.equal(await pods(), 0)
          await cluster.advance(125_000)
          await settled()
          t.equal(await pods(), 1)
        }
      })

      await t.test("a user's controller works alongside the built-in controller threads", longOnly, async t => {
        const file = fileURLToPath(new URL('../../../examples/actors/budgets.ts', import.meta.url))
        t.hasStrict(await runNode([command, 'controller', 'add', file, '--data-dir', dataDir]), { code: 0 })
        await client.apply(web(2))
        const budget = { apiVersion: 'policy/v1', kind: 'PodDisruptionBudget', metadata: { name: 'web-one-at-a-time' } }
        await client.until(budget, now => now?.status?.disruptionsAllowed === 1, { timeoutMs })
      })
    }
  )
}
