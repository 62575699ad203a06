// Tests real nodes. Lab machines that run upstream's kubelet, kube-proxy and containerd join a kabuki cluster with the
// `kubeadm join` command that kabuki prints.
//
// `ONLY=exec,top` runs only the tests whose titles contain one of these strings. The nodes always join. `WAIT_S=30`
// shortens the timeout of each wait.

import t, { type Test } from 'tap'
import { Lab, rerunInOwnNetwork } from '../../build/lab/index.js'
import { unlessLong } from '../long.js'
import { refusals } from './real-nodes/refusals.js'
import { calledServers } from './real-nodes/servers.js'
import { isReady, pod, port, Site } from './real-nodes/site.js'
import { bothWays, often, servedBy, services } from './real-nodes/traffic.js'
import { exec, logs, portForward, top } from './real-nodes/way-in.js'

const programs = ['kubeadm', 'kubectl', 'kube-proxy', 'kube-scheduler', 'kube-controller-manager', 'curl', 'openssl', 'script', 'ss']
const obstacle = unlessLong || (Lab.obstacle(programs) ?? Lab.nodeObstacle())
if (obstacle !== undefined) {
  t.plan(0, obstacle)
  process.exit()
}
rerunInOwnNetwork()

const timeout = 600_000
t.setTimeout(0)
const site = await Site.start()
t.teardown(() => site.lab.stop())
await site.up()
const { plane, nodes } = site
const [first, second] = nodes

function part(title: string, play: (t: Test, site: Site) => Promise<void>): void {
  if (process.env.ONLY?.split(',').some(text => title.includes(text)) ?? true) t.test(title, { timeout }, t => play(t, site))
}

part('bad credentials are rejected', refusals)

t.test('two nodes join with the printed kubeadm command', { timeout }, async t => {
  const line = await site.joinLine()
  t.match(line, /^kubeadm join 198\.18\.0\.1:6443 --token \S+ --discovery-token-ca-cert-hash sha256:\w{64}$/)
  try {
    for (const said of await Promise.all(nodes.map(node => node.run(line)))) t.match(said, /This node has joined the cluster/)
    for (const { name } of nodes) await site.nodeBecomes(name, 'Ready')
  } catch (error) {
    t.error(error)
    return t.bailout('no nodes to try')
  }
  await site.route()
  const proxies = await site.until('kube-proxy runs', async () => {
    const { items } = await site.get('pods', '-n', 'kube-system', '-l', 'k8s-app=kube-proxy')
    return items.filter(isReady).length >= nodes.length && items
  })
  t.strictSame(proxies.map(({ spec }: any) => spec.nodeName).sort(), ['far-1', 'far-2'], 'kube-proxy runs only on the real nodes')
})

part('kube-proxy serves a Deployment of a real image', services)
part('logs', logs)
part('exec', exec)
part('port-forward', portForward)
part('top', top)
part('traffic flows in both directions between real and built-in nodes', bothWays)
part('a webhook and an aggregated API run in a real pod', calledServers)

part('only the API listens on the address of the machine', async t => {
  const listeners = (await plane.run('ss -Hlntu')).split('\n').map(line => line.split(/\s+/)[4] ?? '')
  // Listeners in 10.0.0.0/8 are ignored. Those are the addresses of kabuki's own pods, which the added routes make available.
  t.strictSame(
    listeners.filter(address => !/^(127\.|10\.|\[::1\]|$)/.test(address)),
    [`${plane.address}:${port}`]
  )
})

part('a pod that fits no real node stays pending instead of running on a stand-in node', async t => {
  const notReal = { matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'NotIn', values: nodes.map(({ name }) => name) }] }
  const affinity = { nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms: [notReal] } } }
  await site.apply(pod('choosy', { image: 'nginx' }, { affinity }))
  const [condition] = await site.until(
    'the scheduler has processed the pod',
    async () => (await site.get('pod', 'choosy')).status.conditions
  )
  t.match(condition, { reason: /^Unschedulable$/, message: /untolerated taint/ })
  await site.kubectl('delete', 'pod', 'choosy')
})

part('kabuki status and the dashboard show the real nodes', async t => {
  const status = await site.kabuki('status')
  const { page } = JSON.parse(await site.kabuki('dashboard', '-o', 'json'))
  const stream = plane.start(['curl', '-sN', `${page}stream`])
  for (const { name } of nodes) {
    t.match(status, new RegExp(`^ *${name} .*\\bReady`, 'm'))
    t.ok(await stream.printed(new RegExp(name)))
  }
  await stream.stop()
})

part('real nodes support cuts and API fault rules, and other faults are rejected', async t => {
  for (const fault of [['kill'], ['pause'], ['skew', '--by', '1m']]) {
    const { status, stderr } = await site.tryKabuki('chaos', ...fault, second.name)
    t.not(status, 0)
    t.match(stderr, new RegExp(`(?=.*${fault[0]})(?=.*${second.name})`, 's'), `the rejection of ${fault[0]} names the fault and the node`)
  }
  const asKubelet = ['kubectl', '--kubeconfig=/etc/kubernetes/kubelet.conf', '--request-timeout=5s', 'get', 'services']
  await site.kabuki('chaos', 'api', '--user', `system:node:${second.name}`, '--resource', 'services', '--fail', '500')
  t.match(await second.attempt(asKubelet), { status: 1, stderr: /InternalError/ })
  t.match(await first.run(asKubelet), /kubernetes/, 'the rule does not affect the other node')
  await site.kabuki('chaos', 'heal', '--all')
  await site.kabuki('chaos', 'cut', second.name)
  await site.nodeBecomes(second.name, 'NotReady')
  t.ok(isReady(await site.get('node', first.name)), 'the cut does not affect the other node')
  await site.kabuki('chaos', 'heal', '--all')
  await site.nodeBecomes(second.name, 'Ready')
})

const allOn = (name: string) => (pods: any[]) => pods.every(({ spec }) => spec.nodeName === name)

/** Recreates the "web" Deployment so that each real node has one of its pods. */
async function spread(): Promise<any[]> {
  await site.until('no node is tainted', async () =>
    (await site.get('nodes', first.name, second.name)).items.every(({ spec }: any) => !spec.taints)
  )
  await site.kubectl('delete', 'deployment', 'web', '--ignore-not-found', '--cascade=foreground')
  const pods = await site.web()
  if (pods[0].spec.nodeName === pods[1].spec.nodeName) throw new Error('both pods are on one node')
  return pods
}

part('the pods of a disconnected node are recreated elsewhere, and the node recovers when reconnected', async t => {
  await spread()
  const ask = often(`curl -sSm5 ${(await site.get('service', 'web')).spec.clusterIP}`)
  second.cut()
  await site.nodeBecomes(second.name, 'NotReady')
  const moved = await site.ready('web', 2, allOn(first.name))
  t.ok(await servedBy(site, moved, 'the Service', () => first.run(ask)))
  t.match((await site.tryKabuki('status')).stdout, new RegExp(`^ *${second.name} .*NotReady`, 'm'))

  second.reconnect()
  await site.nodeBecomes(second.name, 'Ready')
  await site.until('its old pod is gone', async () => (await site.get('pods', '-l', 'app=web')).items.length === 2)
  t.notMatch(await second.run('ps -e'), /nginx/, 'the container of the old pod has exited')
  t.ok(await servedBy(site, moved, 'the Service on the node that is back', () => second.run(ask)))
  t.ok(await servedBy(site, await spread(), 'the Service on both', () => first.run(ask)))
})

part('node remove drains and removes a node, and it can join again', async t => {
  await spread()
  await site.kabuki('node', 'remove', second.name)
  t.notMatch(await second.run('ps -e'), /nginx/, 'the pod on the removed node has exited')
  await site.ready('web', 2, allOn(first.name))
  t.equal(await site.kubectl('get', 'nodes', '-o', 'name'), 'node/far-1\nnode/worker-1\n')

  // kubeadm leaves the CNI's files and links to the administrator.
  await second.run(`kubeadm reset --force; ip link delete cni0; rm -f /run/cni/*; ${await site.joinLine()}`)
  t.ok(await site.nodeBecomes(second.name, 'Ready'))
})

part('DNS serves real nodes without any built-in node, and DNS faults affect them', async t => {
  await site.box()
  const lookup = ['exec', 'box', '--', 'nslookup', '-type=a', 'kubernetes.default.svc.cluster.local.']
  const resolves = () => site.until('a name is resolved', () => site.kubectl(...lookup))
  for (const runtime of ['simulated', 'stand-in']) {
    await site.up('--nodes', '0', '--runtime', runtime)
    t.match(await site.kabuki('node', 'routes', first.name), `10.208.0.0/16 via ${plane.address}`)
    t.match(await resolves(), 'Address: 10.96.0.1\n', runtime)
  }
  await site.kabuki('chaos', 'pause', 'dns')
  t.match((await site.tryKubectl(lookup)).stdout, /timed out/)
  await site.kabuki('chaos', 'resume', 'dns')
  t.ok(await resolves())
})

part('upstream’s scheduler and controller manager take the place of kabuki’s', async t => {
  await site.up('--schedulers', '0', '--controller-managers', '0')
  await site.kubectl('cordon', second.name)
  await site.kubectl('delete', 'deployment', 'web', '--ignore-not-found', '--wait=false')
  const before = (await site.get('pods', '-l', 'app=web')).items.map(({ metadata }: any) => metadata.name)
  // Each component runs with its own credentials, as docs/reference/machines.md describes.
  const lines = [
    'kube-scheduler --kubeconfig scheduler.conf --secure-port 0',
    'kube-controller-manager --kubeconfig controller-manager.conf --secure-port 0 --use-service-account-credentials --root-ca-file pki/ca.crt'
  ]
  for (const line of lines) plane.start(['sh', '-c', `cd ${site.dataDir}; exec ${line}`])
  await site.until(
    'the upstream garbage collector deletes the pods',
    async () => (await site.get('pods', '-l', 'app=web')).items.length === 0
  )
  t.ok((await site.web()).every(({ metadata }) => !before.includes(metadata.name)))
  for (const lease of ['kube-scheduler', 'kube-controller-manager'])
    t.match((await site.get('lease', '-n', 'kube-system', lease)).spec.holderIdentity, /^plane_/)
})
