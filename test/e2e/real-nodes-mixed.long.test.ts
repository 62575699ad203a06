// Tests a cluster that mixes real and built-in nodes. One real node runs on kabuki's own machine and one on another
// machine. The built-in nodes run either stand-ins or real containers.

import t, { type Test } from 'tap'
import { Lab, nodeImage } from '../../build/emulated-machines/index.js'
import { skipUnlessLong } from '../support/long.js'
import { LabCluster, onStandIn, pod, service } from './real-nodes/multi-machine-cluster.js'
import { testLogs } from './real-nodes/pod-access.js'

const skipReason =
  skipUnlessLong ||
  (Lab.unavailableReason(['kubeadm', 'kubectl', 'kube-proxy', 'curl', 'nft', 'sysctl']) ?? Lab.nodeUnavailableReason())
if (skipReason !== undefined) {
  t.plan(0, skipReason)
  process.exit()
}
t.setTimeout(0)
const timeout = 600_000

async function startAndJoinNodes(t: Test, ...flags: string[]): Promise<LabCluster> {
  const site = await LabCluster.startShared()
  t.teardown(() => site.lab.stop())
  await site.up(...flags)
  const joinCommand = await site.joinCommand()
  await Promise.all(site.nodes.map(node => node.run(joinCommand)))
  for (const { name } of site.nodes) await site.waitForNode(name, 'Ready')
  await testLogs(t, site)
  return site
}

async function testCutByAddress(t: Test, site: LabCluster): Promise<void> {
  const [plane, far] = site.nodes
  const curlCommand = `curl -ksm5 ${site.url}/livez`
  for (const { name } of site.nodes) await site.kabuki('chaos', 'cut', name)
  t.not((await far.attempt(curlCommand)).status, 0, 'a cut also blocks clients other than the kubelet on a real node')
  t.equal(await plane.run(curlCommand), 'ok', 'a cut does not affect clients on the machine that runs kabuki')
  await site.kabuki('chaos', 'heal', '--all')
}

t.test('real nodes work alongside built-in nodes that run stand-ins', { timeout }, async t => {
  const site = await startAndJoinNodes(t)
  await site.controlPlane.run('systemctl stop kubelet')
  await site.applyRoutes()
  t.ok(
    await site.until('kabuki listens on its routable addresses', () =>
      site.controlPlane.run('curl -sSm5 10.208.1.1:10249/proxyMode')
    )
  )
  await site.controlPlane.run('systemctl start kubelet')
  t.ok(
    await site.until('the kubelet has its port again', () =>
      site.kubectl('exec', 'box', '--', 'nslookup', '-type=a', 'kubernetes.default.svc.cluster.local.')
    )
  )
})

t.test('real nodes work alongside built-in nodes that run real containers', { timeout }, async t => {
  const site = await startAndJoinNodes(t, '--runtime', 'runc')
  const [plane, far] = site.nodes
  const getMissingSetup = async (): Promise<string> =>
    JSON.parse((await site.tryKabuki('status', '-o', 'json')).stdout).missing.join()
  t.match(await getMissingSetup(), /the link to 10\.208\.0\.0\/16.*a route to the pods/)
  await site.applyRoutes()
  t.equal(await getMissingSetup(), '')

  const placements = { own: onStandIn, near: { nodeName: plane.name }, far: { nodeName: far.name } }
  const shell = { image: nodeImage('busybox'), command: ['sh', '-c', 'echo up; exec sleep 100000'] }
  for (const [name, spec] of Object.entries(placements))
    await site.apply(
      pod(name, shell, spec),
      pod(`${name}-web`, { image: nodeImage('nginx') }, spec),
      service(`${name}-web`, { type: 'NodePort' })
    )
  const addressOf = async (name: string): Promise<string> => (await site.waitForReadyPods(name))[0].status.podIP
  const assertResponse = async (name: string, host: string, expected: string): Promise<void> => {
    const description = `${name} gets "${expected}" from ${host}`
    const tryRequest = async (): Promise<true> => {
      const text = await site.kubectl(
        'exec',
        name,
        '--',
        'sh',
        '-c',
        `timeout 3 wget -qO- http://${host}/ 2>&1 | grep . || echo silence`
      )
      if (!text.includes(expected)) throw new Error(text)
      return true
    }
    t.ok(await site.until(description, tryRequest), description)
  }
  const assertReaches = async (from: string, to: string): Promise<void> => {
    for (const host of [await addressOf(`${to}-web`), `${to}-web`])
      await assertResponse(from, host, `${to}-web sees ${await addressOf(from)}\n`)
  }
  for (const other of ['near', 'far']) {
    await assertReaches('own', other)
    await assertReaches(other, 'own')
  }
  for (const name of Object.keys(placements)) {
    t.equal(await site.kubectl('logs', name), 'up\n')
    t.match(
      await site.kubectl('get', '--raw', `/api/v1/namespaces/default/pods/${name}-web/proxy/`),
      /^real/,
      'the API reaches the pod'
    )
    const [{ nodePort }] = (await site.get('service', `${name}-web`)).spec.ports
    for (const machine of [plane, far])
      t.match(
        await machine.run(`curl -sSm9 10.208.1.1:${nodePort}`),
        /^real/,
        `the NodePort of ${name} is reachable from ${machine.name}`
      )
  }
  await assertResponse('far', `${await addressOf('own-web')}:81`, 'refused')
  await assertResponse('own', `${far.address}:10250`, '400 Bad Request')
  const bridge = (await addressOf('near')).replace(/\d+$/, '1')
  for (const host of [plane.address, '10.209.0.2', bridge]) await assertResponse('own', `${host}:10250`, 'refused')

  const ingress = [{ from: [{ podSelector: { matchLabels: { app: 'near' } } }] }]
  const spec = { podSelector: { matchLabels: { app: 'own-web' } }, ingress }
  await site.apply({ apiVersion: 'networking.k8s.io/v1', kind: 'NetworkPolicy', metadata: { name: 'only-near' }, spec })
  await assertResponse('far', 'own-web', 'silence')
  await assertReaches('near', 'own')

  await testCutByAddress(t, site)

  await site.up('--runtime', 'runc', '--apiservers', '2')
  await site.applyRoutes()
  await assertResponse('own', 'far-web', 'real far-web')
  await assertResponse('near', 'own-web', 'real own-web')
  // The restart renewed the API's certificate. A real kube-proxy learns of a new Service only if its token is still
  // valid.
  await site.apply(service('later', { selector: { app: 'own-web' } }))
  await assertResponse('near', 'later', 'real own-web')
  await site.kubectl('delete', 'csr', '--all')
  await plane.run('rm /var/lib/kubelet/pki/kubelet-server*; systemctl restart kubelet')
  const approved = async () => /Approved,Issued/.test(await site.kubectl('get', 'csr'))
  t.ok(await site.until('several API servers see the address of a client, too', approved))
})
