// Tests the traffic of real pods in a whole cluster, to check that faults and network policies reach the kernel.
// `pod-network.slow.test.ts` tests the kernel rules themselves.

import * as fs from 'node:fs'
import * as net from 'node:net'
import { tmpdir } from 'node:os'
import t from 'tap'
import { skipUnlessLong } from '../support/long.js'
import { command, hostPortOf, runNode, TestCluster, until } from './cli-cluster-harness.js'
import { containerSkipReason } from './containers/host-requirements.js'
import { startRegistry } from './containers/registry.js'

const skipReason = skipUnlessLong || containerSkipReason()
if (skipReason !== undefined) {
  t.plan(0, skipReason)
  process.exit()
}

const folder = fs.mkdtempSync(`${tmpdir()}/kabuki-traffic-`)
const registry = await startRegistry(['busybox'])
const cluster = await TestCluster.up({ args: ['--runtime', 'runc', '--nodes', '2'], env: { XDG_CACHE_HOME: folder } })
t.teardown(async () => {
  await Promise.all([cluster.end(), registry.stop()])
  fs.rmSync(folder, { recursive: true, force: true })
})

const serverScript = 'mkdir /www; hostname >/www/index.html; exec httpd -f -p 8080 -h /www'
for (const [name, nodeName] of Object.entries({ a: 'worker-1', b: 'worker-2' })) {
  const overrides = `--overrides=${JSON.stringify({ spec: { nodeName } })}`
  await cluster.kubectlOk('run', name, '--image', registry.image('busybox'), overrides, '--', 'sh', '-c', serverScript)
  await cluster.kubectlOk('expose', 'pod', name, '--port', '8080')
}
await cluster.kubectlOk('wait', '--for=condition=Ready', 'pod/a', 'pod/b')
const podIpB: string = (await cluster.get('pod', 'b')).status.podIP
const [serviceIpA, serviceIpB] = await Promise.all(
  ['a', 'b'].map(async name => (await cluster.get('service', name)).spec.clusterIP)
)

/**
 * Sends an HTTP request from pod "a" to `host`. Returns the output of wget, or "silence" if there is none within a
 * second.
 */
const fetchFromPodA = async (host: string): Promise<string> =>
  (
    await cluster.kubectlOk(
      'exec',
      'a',
      '--',
      'sh',
      '-c',
      `timeout 1 wget -qO- ${host}:8080 2>&1 | grep . || echo silence`
    )
  ).trim()
const waitForResponse = (host: string, expected: string) =>
  until(`${host} responds with ${expected}`, async () => (await fetchFromPodA(host)).endsWith(expected))

t.test('a pod reaches another pod, and reaches itself through its Service', async t => {
  t.match(podIpB, /^10\.244\.2\./)
  await Promise.all([waitForResponse(podIpB, 'b'), waitForResponse(serviceIpB, 'b'), waitForResponse(serviceIpA, 'a')])
})

t.test('a network fault is active as soon as its command returns', async t => {
  await cluster.kabukiOk('chaos', 'cut', 'worker-1', 'worker-2')
  t.match(await fetchFromPodA(podIpB), /No route to host|silence/)
  await cluster.kabukiOk('chaos', 'heal')
  await cluster.kabukiOk('chaos', 'slow', 'worker-1', 'worker-2', '--by', '1h')
  t.strictSame([await fetchFromPodA(podIpB), await fetchFromPodA(serviceIpB)], ['silence', 'silence'])
  await cluster.kabukiOk('chaos', 'heal')
  await waitForResponse(podIpB, 'b')
})

t.test('the rules of a paused or killed kube-proxy keep working but are not updated', async t => {
  t.match(await cluster.kabukiOk('route', 'b'), new RegExp(`via worker-1 -> ${podIpB}:8080: chosen by the kernel`))
  const setSelector = (name: string) => cluster.kubectlOk('set', 'selector', 'service', 'b', `run=${name}`)
  for (const [fault, before, after] of [
    [['pause'], 'b', 'a'],
    [['kill', '--stay-down'], 'a', 'b']
  ] as const) {
    await cluster.kabukiOk('chaos', ...fault, 'worker-1/kube-proxy')
    await setSelector(after)
    await until(
      'the other node routes to the newly selected pod',
      async () =>
        (await cluster.kubectl('exec', 'b', '--', 'wget', '-qO-', `${serviceIpB}:8080`)).stdout.trim() === after
    )
    await t.resolves(waitForResponse(serviceIpB, before))
    await cluster.kabukiOk('chaos', 'resume')
    await waitForResponse(serviceIpB, after)
  }
})

t.test('a NodePort refuses connections from the host until its pod listens', async t => {
  await cluster.kubectlOk('expose', 'pod', 'b', '--name', 'once', '--port', '81', '--type', 'NodePort')
  await until('kube-proxy knows the pod', async () =>
    (await cluster.kabuki('route', 'once')).stdout.includes(`${podIpB}:81`)
  )
  const { nodePort } = (await cluster.get('service', 'once')).spec.ports[0]
  const port = await hostPortOf(cluster, nodePort)
  const read = () =>
    net
      .connect(port, '127.0.0.1')
      .toArray()
      .then(String, ({ code }) => code)
  t.equal(await read(), 'ECONNREFUSED')
  await cluster.kubectlOk('exec', 'b', '--', 'sh', '-c', 'nc -l -p 81 -e echo once >/dev/null 2>&1 &')
  await until('the server, which accepts one connection, responds', async () => (await read()) === 'once\n')
})

t.test('a NetworkPolicy drops traffic between pods until it is deleted', async () => {
  const policy = {
    apiVersion: 'networking.k8s.io/v1',
    kind: 'NetworkPolicy',
    metadata: { name: 'closed' },
    spec: { podSelector: {} }
  }
  fs.writeFileSync(`${folder}/policy.json`, JSON.stringify(policy))
  await cluster.kubectlOk('create', '-f', `${folder}/policy.json`)
  await Promise.all([waitForResponse(podIpB, 'silence'), waitForResponse(serviceIpB, 'silence')])
  await cluster.kubectlOk('delete', 'networkpolicy', 'closed')
  await waitForResponse(podIpB, 'b')
})

t.test('name lookups need the DNS server but not kube-proxy, and a pod can replace the DNS server', async t => {
  const name = 'b.default.svc.cluster.local'
  const lookup = async (...pod: string[]) =>
    (await cluster.kubectl('exec', ...pod, '--', 'nslookup', '-type=a', name)).stdout
  const waitForLookup = (expected: string) =>
    until(`the lookup output contains ${expected}`, async () => (await lookup('a')).includes(expected))
  const setSelector = (selector: object | null) =>
    cluster.kubectlOk('-n', 'kube-system', 'patch', 'service/kube-dns', '-p', JSON.stringify({ spec: { selector } }))
  await cluster.kabukiOk('chaos', 'pause', 'dns')
  await waitForLookup('timed out')
  await cluster.kabukiOk('chaos', 'resume', 'dns')
  await cluster.kabukiOk('chaos', 'pause', '*/kube-proxy')
  await waitForLookup(serviceIpB)
  await cluster.kabukiOk('chaos', 'resume', '*/kube-proxy')
  const flags = ['--image', registry.image('busybox'), '--overrides={"spec":{"dnsPolicy":"Default"}}']
  await cluster.kubectlOk(
    '-n',
    'kube-system',
    'run',
    'dns',
    ...flags,
    '--',
    'sh',
    '-c',
    serverScript.replace('8080', '53')
  )
  await setSelector({ run: 'dns' })
  await until(
    'port 53 is routed to the pod',
    async () =>
      (await cluster.kubectl('exec', 'a', '--', 'timeout', '2', 'wget', '-qO-', '10.96.0.10:53')).stdout === 'dns\n'
  )
  t.match(
    await lookup('-n', 'kube-system', 'dns'),
    serviceIpB,
    'queries that the DNS pod forwards do not loop back to the pod'
  )
  await setSelector(null)
  await waitForLookup(serviceIpB)
})

t.test('a pod address does not respond on a powered-off node, and refuses connections on a killed node', async t => {
  await cluster.kabukiOk('chaos', 'kill', 'worker-2', '--power', '--stay-down')
  t.equal(await fetchFromPodA('10.244.2.200'), 'silence')
  await cluster.kabukiOk('chaos', 'resume', 'worker-2')
  await cluster.kabukiOk('chaos', 'kill', 'worker-2', '--stay-down')
  await waitForResponse(podIpB, 'Connection refused')
})

/**
 * Returns a PATH on which `tool` fails if its input mentions `feature`. This imitates a kernel that lacks the feature.
 */
function pathWithFailingTool(tool: string, feature: string): string {
  const bin = fs.mkdtempSync(`${folder}/bin-`)
  const script = `#!/bin/sh
PATH='${process.env.PATH}:/usr/sbin'
[ "$2" = - ] || exec ${tool} "$@"
input=$(cat)
case $input in *${feature}*) echo 'Error: Operation not supported' >&2; exit 1 ;; esac
echo "$input" | ${tool} "$@"`
  fs.writeFileSync(`${bin}/${tool}`, script, { mode: 0o755 })
  return `${bin}:${process.env.PATH}`
}

t.test('a missing kernel feature is reported before the cluster starts or the fault is injected', async t => {
  const { code, stderr } = await runNode([command, 'up', '--runtime', 'runc', '--ephemeral'], {
    PATH: pathWithFailingTool('nft', 'numgen')
  })
  t.equal(code, 1)
  t.match(stderr, /cannot set up the pod network: .*not supported\n.*modprobe .*nft_numgen/)
  const other = await TestCluster.up({
    args: ['--runtime', 'runc'],
    env: { XDG_CACHE_HOME: folder, PATH: pathWithFailingTool('ip', 'vxlan') }
  })
  t.teardown(() => other.end())
  t.match((await other.kabuki('chaos', 'slow', 'worker-1')).stderr, /slow needs a VXLAN device/)
  t.strictSame(JSON.parse(await other.kabukiOk('chaos', 'list', '-o', 'json')).faults, [])
  await other.kabukiOk('chaos', 'cut', 'worker-1')
})
