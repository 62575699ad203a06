// Tests canned responses to `kubectl exec` (exec answers), over both WebSocket and SPDY.

import t from 'tap'
import { kubectlPath } from '../../build/kubectl-helm-binaries.js'
import { type RunningCluster, startCluster } from '../../lib/testing/index.js'
import { skipUnlessLong } from '../support/long.js'
import { noKubectl } from '../unit/kubernetes/apiserver/fixture-cluster.js'
import { run } from './cli-cluster-harness.js'

const skip = skipUnlessLong || noKubectl

const pod = { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'db-0' } }
const statefulSet = { apiVersion: 'apps/v1', kind: 'StatefulSet', metadata: { name: 'db' } }
const containers = ['main', 'side'].map(name => ({ name, image: 'example.com/db' }))
const labels = { app: 'db' }
const withExecAnswers = (object: typeof pod, text: string | null) => ({
  ...object,
  metadata: { ...object.metadata, annotations: { 'kabuki.dev/exec-answers': text } }
})

async function createPodForExec(
  cluster: RunningCluster
): Promise<(line: string, isSpdy?: boolean) => Promise<readonly unknown[]>> {
  await cluster.client.create({
    ...statefulSet,
    spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec: { containers } } }
  })
  await cluster.client.until(pod, current =>
    current?.status?.containerStatuses?.every(({ ready }: { ready: boolean }) => ready)
  )
  return async (line, isSpdy = false) => {
    const env = {
      HOME: cluster.dataDir,
      KUBECONFIG: cluster.kubeconfig,
      KUBECTL_REMOTE_COMMAND_WEBSOCKETS: String(!isSpdy)
    }
    const { code, stdout, stderr } = await run(kubectlPath(), ['exec', ...line.split(' ')], env)
    return [code, stdout, stderr]
  }
}

t.test(
  'kubectl exec returns the configured responses on a simulated node that has no kubelet server',
  { skip, timeout: 120_000 },
  async t => {
    const cluster = await startCluster({ runtime: 'simulated', loopbackPods: true })
    t.teardown(() => cluster.stop())
    const { client } = cluster
    const exec = await createPodForExec(cluster)
    t.match((await client.read(pod)).status.podIP, /^127\./)
    await cluster.remember()
    t.match((await exec('db-0 -c main -- ctl status'))[2], /are simulated/, 'exec fails if no response is configured')

    const failure = { command: 'ctl stop', stdout: 'stopping\n', stderr: 'busy\n', exitCode: 3 }
    await cluster.answerExec([failure, { container: 'side', stdout: 'yes' }, {}])
    for (const isSpdy of [false, true]) {
      t.strictSame(await exec('db-0 -c main -- ctl stop now', isSpdy), [
        3,
        'stopping\n',
        'busy\ncommand terminated with exit code 3\n'
      ])
      t.strictSame(await exec('db-0 -i -c main -- ctl status', isSpdy), [0, '', ''])
    }
    t.strictSame(await exec('db-0 -c side -- ctl status'), [0, 'yes', ''])

    await client.patch(withExecAnswers(statefulSet, '- { command: status, stdout: of the owner }'))
    t.strictSame(await exec('db-0 -c side -- ctl status'), [0, 'of the owner', ''])
    await client.patch(withExecAnswers(pod, '- { command: status, stdout: of the pod }'))
    t.strictSame(await exec('db-0 -c side -- ctl status'), [0, 'of the pod', ''])
    await client.patch(withExecAnswers(pod, '- { output: x }'))
    t.match((await exec('db-0 -c side -- ctl status'))[2], /exec-answers of Pod db-0: answer 1: unknown field "output"/)
    await t.rejects(cluster.answerExec([{ exitCode: 256 }]), /answerExec: answer 1: exitCode must be/)

    const initContainers = [{ name: 'first', image: 'example.com/db' }]
    const podWithInit = await client.create({
      ...pod,
      metadata: { name: 'begun' },
      spec: { initContainers, containers }
    })
    await client.until(podWithInit, current => current?.status?.phase === 'Running')
    t.match(
      (await exec('begun -c first -- ctl status'))[2],
      /container not found \("first"\)/,
      'exec fails in a container that has exited'
    )

    await cluster.reset()
    t.match((await exec('db-0 -c main -- ctl status'))[2], /are simulated/, 'reset removes the configured responses')
  }
)

t.test('a command that has no configured response is executed', { skip, timeout: 120_000 }, async t => {
  const cluster = await startCluster({ unknownImages: 'simulate' })
  t.teardown(() => cluster.stop())
  const exec = await createPodForExec(cluster)
  await cluster.answerExec([{ command: 'ctl', stdout: 'answered' }])
  t.strictSame(await exec('db-0 -c main -- ctl'), [0, 'answered', ''])
  t.strictSame(await exec('db-0 -c main -- echo ran'), [0, 'ran\n', ''])
})
