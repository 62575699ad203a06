// Tests `kabuki why` and `cluster.why` on threads.

import t from 'tap'
import { kubectlPath } from '../../build/kubectl-helm-binaries.js'
import { startCluster } from '../../lib/index.js'
import { command, kubectlEnv, run, runNode } from './cli-cluster-harness.js'
import { evictionMs, tolerations } from './short-toleration.js'

const spec = { nodeName: 'worker-1', tolerations, containers: [{ name: 'web', image: 'nginx' }] }
const pod = { apiVersion: 'v1', kind: 'Pod', metadata: { namespace: 'kube-public', name: 'web' }, spec }

t.test('an eviction is explained while the whole control plane is down', async t => {
  const cluster = await startCluster({ nodes: 2 })
  t.teardown(() => cluster.stop())
  const why = (...words) => runNode([command, 'why', ...words, '--data-dir', cluster.dataDir])
  await cluster.client.apply(pod)
  await cluster.settled()
  const created = await cluster.why('pod/web', { namespace: 'kube-public' })
  t.match(created.steps[0], { type: 'write', author: /\(user kubernetes-admin\)$/, text: /created the pod\.$/ })

  await run(
    kubectlPath(),
    ['create', 'configmap', 'color', '--kubeconfig', cluster.kubeconfig],
    kubectlEnv(cluster.dataDir)
  )
  t.equal((await cluster.why('cm/color')).steps[0]?.author, 'kubectl create configmap (user kubernetes-admin)')
  const containers = [{ name: 'main', image: 'busybox', command: ['/bin/absent', 'an-argument'] }]
  await cluster.client.apply({
    ...pod,
    metadata: { name: 'broken' },
    spec: { restartPolicy: 'Never', nodeName: 'worker-2', containers }
  })
  await cluster.settled()
  const [exit] = (await cluster.why('pod/broken')).steps
  t.match(exit.reason, /^its program could not be started: exec: "\/bin\/absent"/)
  t.notMatch(exit.reason, 'an-argument')

  await cluster.chaos.kill('worker-1', { stayDown: true })
  await cluster.advance(evictionMs)
  await cluster.client.until(pod, found => found?.metadata.deletionTimestamp !== undefined)
  await cluster.chaos.kill('control-0', { stayDown: true })
  const { stdout, code } = await why('po', 'web', '-n', 'kube-public')
  t.equal(code, 0)
  t.match(stdout, /^\d\d:\d\d:\d\d {2}You killed worker-1\.\n/)
  t.match(
    stdout.replace(/\s+/g, ' '),
    /taint-eviction-controller deleted the pod, because its toleration of 10 s had expired.* kubelet is down/
  )
  t.ok(stdout.split('\n').every(line => line.length <= 80))

  const answer = JSON.parse((await why('pod/web', '-n', 'kube-public', '-o', 'json')).stdout)
  t.strictSame(answer.faults, ['kill-1'])
  const times = answer.steps.map(({ timeMs }) => timeMs)
  t.strictSame(
    times,
    [...times].sort((a, b) => a - b),
    'each cause is earlier than its effect, also across `clock advance`'
  )
  t.match(await why('pod/web'), { code: 1, stderr: /add `-n kube-public`/ })
  await t.rejects(cluster.why('pod/other'), /the record has no change of pod\/other/)
})
