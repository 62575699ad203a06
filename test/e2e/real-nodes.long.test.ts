// Tests real nodes. Lab machines that run upstream's kubelet, kube-proxy and containerd join a kabuki cluster with the
// `kubeadm join` command that kabuki prints.
//
// `ONLY=exec,top` runs only the tests whose titles contain one of these strings. The nodes always join. `WAIT_S=30`
// shortens the timeout of each wait.

import t, { type Test } from 'tap'
import { Lab, rerunInOwnNetwork } from '../../build/emulated-machines/index.js'
import { skipUnlessLong } from '../support/long.js'
import { testApiserverCallsToPod } from './real-nodes/apiserver-to-pod.js'
import { testBadCredentials } from './real-nodes/bad-credentials.js'
import { isReady, LabCluster, pod, port } from './real-nodes/multi-machine-cluster.js'
import { testExec, testLogs, testPortForward, testTop } from './real-nodes/pod-access.js'
import { repeatCommand, testServices, testTrafficWithStandIns, waitUntilServedBy } from './real-nodes/traffic.js'

const programs = [
  'kubeadm',
  'kubectl',
  'kube-proxy',
  'kube-scheduler',
  'kube-controller-manager',
  'curl',
  'openssl',
  'script',
  'ss'
]
const skipReason = skipUnlessLong || (Lab.unavailableReason(programs) ?? Lab.nodeUnavailableReason())
if (skipReason !== undefined) {
  t.plan(0, skipReason)
  process.exit()
}
rerunInOwnNetwork()

const timeout = 600_000
t.setTimeout(0)
const site = await LabCluster.start()
t.teardown(() => site.lab.stop())
await site.up()
const { controlPlane, nodes } = site
const [first, second] = nodes

function selectableTest(title: string, body: (t: Test, site: LabCluster) => Promise<void>): void {
  if (process.env.ONLY?.split(',').some(text => title.includes(text)) ?? true)
    t.test(title, { timeout }, t => body(t, site))
}

selectableTest('bad credentials are rejected', testBadCredentials)

t.test('two nodes join with the printed kubeadm command', { timeout }, async t => {
  const line = await site.joinCommand()
  t.match(line, /^kubeadm join 198\.18\.0\.1:6443 --token \S+ --discovery-token-ca-cert-hash sha256:\w{64}$/)
  try {
    for (const output of await Promise.all(nodes.map(node => node.run(line))))
      t.match(output, /This node has joined the cluster/)
    for (const { name } of nodes) await site.waitForNode(name, 'Ready')
  } catch (error) {
    t.error(error)
    return t.bailout('no nodes to try')
  }
  await site.applyRoutes()
  const proxies = await site.until('kube-proxy runs', async () => {
    const { items } = await site.get('pods', '-n', 'kube-system', '-l', 'k8s-app=kube-proxy')
    return items.filter(isReady).length >= nodes.length && items
  })
  t.strictSame(
    proxies.map(({ spec }: any) => spec.nodeName).sort(),
    ['far-1', 'far-2'],
    'kube-proxy runs only on the real nodes'
  )
})

selectableTest('kube-proxy serves a Deployment of a real image', testServices)
selectableTest('logs', testLogs)
selectableTest('exec', testExec)
selectableTest('port-forward', testPortForward)
selectableTest('top', testTop)
selectableTest('traffic flows in both directions between real and built-in nodes', testTrafficWithStandIns)
selectableTest('a webhook and an aggregated API run in a real pod', testApiserverCallsToPod)

selectableTest('only the API listens on the address of the machine', async t => {
  const listeners = (await controlPlane.run('ss -Hlntu')).split('\n').map(line => line.split(/\s+/)[4] ?? '')
  // Listeners in 10.0.0.0/8 are ignored. Those are the addresses of kabuki's own pods, which the added routes make
  // available.
  t.strictSame(
    listeners.filter(address => !/^(127\.|10\.|\[::1\]|$)/.test(address)),
    [`${controlPlane.address}:${port}`]
  )
})

selectableTest('a pod that fits no real node stays pending instead of running on a stand-in node', async t => {
  const notReal = {
    matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'NotIn', values: nodes.map(({ name }) => name) }]
  }
  const affinity = {
    nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms: [notReal] } }
  }
  await site.apply(pod('choosy', { image: 'nginx' }, { affinity }))
  const [condition] = await site.until(
    'the scheduler has processed the pod',
    async () => (await site.get('pod', 'choosy')).status.conditions
  )
  t.match(condition, { reason: /^Unschedulable$/, message: /untolerated taint/ })
  await site.kubectl('delete', 'pod', 'choosy')
})

selectableTest('kabuki status and the dashboard show the real nodes', async t => {
  const status = await site.kabuki('status')
  const { page } = JSON.parse(await site.kabuki('dashboard', '-o', 'json'))
  const stream = controlPlane.start(['curl', '-sN', `${page}stream`])
  for (const { name } of nodes) {
    t.match(status, new RegExp(`^ *${name} .*\\bReady`, 'm'))
    t.ok(await stream.waitForOutput(new RegExp(name)))
  }
  await stream.stop()
})

selectableTest('real nodes support cuts and API fault rules, and other faults are rejected', async t => {
  for (const fault of [['kill'], ['pause'], ['skew', '--by', '1m']]) {
    const { status, stderr } = await site.tryKabuki('chaos', ...fault, second.name)
    t.not(status, 0)
    t.match(
      stderr,
      new RegExp(`(?=.*${fault[0]})(?=.*${second.name})`, 's'),
      `the rejection of ${fault[0]} names the fault and the node`
    )
  }
  const asKubelet = ['kubectl', '--kubeconfig=/etc/kubernetes/kubelet.conf', '--request-timeout=5s', 'get', 'services']
  await site.kabuki('chaos', 'api', '--user', `system:node:${second.name}`, '--resource', 'services', '--fail', '500')
  t.match(await second.attempt(asKubelet), { status: 1, stderr: /InternalError/ })
  t.match(await first.run(asKubelet), /kubernetes/, 'the rule does not affect the other node')
  await site.kabuki('chaos', 'heal', '--all')
  await site.kabuki('chaos', 'cut', second.name)
  await site.waitForNode(second.name, 'NotReady')
  t.ok(isReady(await site.get('node', first.name)), 'the cut does not affect the other node')
  await site.kabuki('chaos', 'heal', '--all')
  await site.waitForNode(second.name, 'Ready')
})

const allOn = (name: string) => (pods: any[]) => pods.every(({ spec }) => spec.nodeName === name)

/** Recreates the "web" Deployment so that each real node has one of its pods. */
async function spreadWebPods(): Promise<any[]> {
  await site.until('no node is tainted', async () =>
    (await site.get('nodes', first.name, second.name)).items.every(({ spec }: any) => !spec.taints)
  )
  await site.kubectl('delete', 'deployment', 'web', '--ignore-not-found', '--cascade=foreground')
  const pods = await site.deployWeb()
  if (pods[0].spec.nodeName === pods[1].spec.nodeName) throw new Error('both pods are on one node')
  return pods
}

selectableTest(
  'the pods of a disconnected node are recreated elsewhere, and the node recovers when reconnected',
  async t => {
    await spreadWebPods()
    const curlCommand = repeatCommand(`curl -sSm5 ${(await site.get('service', 'web')).spec.clusterIP}`)
    second.cut()
    await site.waitForNode(second.name, 'NotReady')
    const moved = await site.waitForReadyPods('web', 2, allOn(first.name))
    t.ok(await waitUntilServedBy(site, moved, 'the Service', () => first.run(curlCommand)))
    t.match((await site.tryKabuki('status')).stdout, new RegExp(`^ *${second.name} .*NotReady`, 'm'))

    second.reconnect()
    await site.waitForNode(second.name, 'Ready')
    await site.until('its old pod is gone', async () => (await site.get('pods', '-l', 'app=web')).items.length === 2)
    t.notMatch(await second.run('ps -e'), /nginx/, 'the container of the old pod has exited')
    t.ok(await waitUntilServedBy(site, moved, 'the Service on the node that is back', () => second.run(curlCommand)))
    t.ok(await waitUntilServedBy(site, await spreadWebPods(), 'the Service on both', () => first.run(curlCommand)))
  }
)

selectableTest('node remove drains and removes a node, and it can join again', async t => {
  await spreadWebPods()
  await site.kabuki('node', 'remove', second.name)
  t.notMatch(await second.run('ps -e'), /nginx/, 'the pod on the removed node has exited')
  await site.waitForReadyPods('web', 2, allOn(first.name))
  t.equal(await site.kubectl('get', 'nodes', '-o', 'name'), 'node/far-1\nnode/worker-1\n')

  // kubeadm leaves the CNI's files and links to the administrator.
  await second.run(`kubeadm reset --force; ip link delete cni0; rm -f /run/cni/*; ${await site.joinCommand()}`)
  t.ok(await site.waitForNode(second.name, 'Ready'))
})

selectableTest('DNS serves real nodes without any built-in node, and DNS faults affect them', async t => {
  await site.startShellPod()
  const lookup = ['exec', 'box', '--', 'nslookup', '-type=a', 'kubernetes.default.svc.cluster.local.']
  const resolves = () => site.until('a name is resolved', () => site.kubectl(...lookup))
  for (const runtime of ['simulated', 'stand-in']) {
    await site.up('--nodes', '0', '--runtime', runtime)
    t.match(await site.kabuki('node', 'routes', first.name), `10.208.0.0/16 via ${controlPlane.address}`)
    t.match(await resolves(), 'Address: 10.96.0.1\n', runtime)
  }
  await site.kabuki('chaos', 'pause', 'dns')
  t.match((await site.tryKubectl(lookup)).stdout, /timed out/)
  await site.kabuki('chaos', 'resume', 'dns')
  t.ok(await resolves())
})

selectableTest('upstream’s scheduler and controller manager take the place of kabuki’s', async t => {
  await site.up('--schedulers', '0', '--controller-managers', '0')
  await site.kubectl('cordon', second.name)
  await site.kubectl('delete', 'deployment', 'web', '--ignore-not-found', '--wait=false')
  const before = (await site.get('pods', '-l', 'app=web')).items.map(({ metadata }: any) => metadata.name)
  // Each component runs with its own credentials, as docs/reference/machines.md describes.
  const lines = [
    'kube-scheduler --kubeconfig scheduler.conf --secure-port 0',
    'kube-controller-manager --kubeconfig controller-manager.conf --secure-port 0 --use-service-account-credentials --root-ca-file pki/ca.crt'
  ]
  for (const line of lines) controlPlane.start(['sh', '-c', `cd ${site.dataDir}; exec ${line}`])
  await site.until(
    'the upstream garbage collector deletes the pods',
    async () => (await site.get('pods', '-l', 'app=web')).items.length === 0
  )
  t.ok((await site.deployWeb()).every(({ metadata }) => !before.includes(metadata.name)))
  for (const lease of ['kube-scheduler', 'kube-controller-manager'])
    t.match((await site.get('lease', '-n', 'kube-system', lease)).spec.holderIdentity, /^plane_/)
})
