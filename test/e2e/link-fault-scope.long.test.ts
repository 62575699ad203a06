// Checks which calls a link fault affects and which it does not, for both stand-ins and real containers. It covers
// calls between pods, to DNS, to and from the host, through an Ingress, and from `hostNetwork` pods.

import { once } from 'node:events'
import * as fs from 'node:fs'
import * as http from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import t from 'tap'
import { canBindLowPorts } from '../support/host.js'
import { skipUnlessLong } from '../support/long.js'
import { hostPortOf, TestCluster, until } from './cli-cluster-harness.js'
import { containerSkipReason } from './containers/host-requirements.js'
import { startRegistry } from './containers/registry.js'

if (skipUnlessLong) {
  t.plan(0, String(skipUnlessLong))
  process.exit()
}

const folder = fs.mkdtempSync(`${tmpdir()}/kabuki-link-ends-`)
const hostServer = http.createServer((_, response) => response.end('host')).listen(0, '127.0.0.1')
await once(hostServer.unref(), 'listening')
const hostPort = (hostServer.address() as AddressInfo).port
t.teardown(() => fs.rmSync(folder, { recursive: true, force: true }))

const standInImage = 'registry.k8s.io/e2e-test-images/agnhost:2.53'
const timeoutSeconds = 3
const portOnHost = canBindLowPorts ? 80 : 50_080
const isReachableFromHost = (url: string) =>
  new Promise<boolean>(resolve => {
    const options = { agent: false, signal: AbortSignal.timeout(timeoutSeconds * 1000) }
    http.get(url, options, response => resolve(response.resume().statusCode === 200)).on('error', () => resolve(false))
  })

/**
 * A call is written as `client>server`. The pods "a" and "near" and the `hostNetwork` pod "net1" run on worker-1. The
 * pods "far" and "net2" run on worker-2.
 */
const sameNodeCalls = 'near>a near>service a>near'
const hostAndDnsCalls = 'a>dns a>host host>nodePort host>ingress host>a'
const crossNodeCalls = 'far>a far>service far>ingress net2>a net2>service'
const otherCrossNodeCalls = 'far>near far>net1 net1>far net1>net2'
const rows: [faults: string[], targets: string, hit: string][] = [
  [['partition', 'cut', 'slow', 'lose'], 'pod/a', `${sameNodeCalls} ${hostAndDnsCalls} ${crossNodeCalls}`],
  [['partition', 'slow'], 'pod/run=a pod/near', sameNodeCalls],
  [['partition', 'slow'], 'pod/a worker-2 --one-way', crossNodeCalls],
  [
    ['partition', 'cut', 'slow', 'lose'],
    'worker-1',
    `${hostAndDnsCalls} ${crossNodeCalls} ${otherCrossNodeCalls} near>dns net1>dns net1>host`
  ],
  [['slow'], 'worker-2 worker-1 --one-way', `${crossNodeCalls} ${otherCrossNodeCalls}`]
]
const flags = { slow: ['--by', '1h'], lose: ['--share', '100%'] }

async function deploy(cluster: TestCluster, image: string) {
  const run = (name: string, nodeName: string, port = 80, script?: string) => {
    const spec = {
      nodeName,
      hostNetwork: port !== 80,
      dnsPolicy: 'ClusterFirstWithHostNet',
      terminationGracePeriodSeconds: 0
    }
    const httpd = `mkdir /www; echo ok >/www/index.html; exec httpd -f -p ${port} -h /www`
    const args =
      script === undefined && image === standInImage
        ? ['netexec', `--http-port=${port}`]
        : ['sh', '-c', script ?? httpd]
    return cluster.kubectlOk(
      'run',
      name,
      '--image',
      image,
      `--overrides=${JSON.stringify({ spec })}`,
      `--command=${args[0] === 'sh'}`,
      '--',
      ...args
    )
  }
  await Promise.all([run('a', 'worker-1'), run('near', 'worker-1'), run('far', 'worker-2')])
  await Promise.all([run('net1', 'worker-1', 8081), run('net2', 'worker-2', 8082)])
  await cluster.kubectlOk('expose', 'pod', 'a', '--port', '80', '--type', 'NodePort')
  await cluster.kubectlOk('create', 'ingress', 'a', '--rule', '/*=a:80')
  await cluster.kubectlOk('wait', '--for=condition=Ready', 'pod', '--all', '--timeout=120s')
  const ips = Object.fromEntries(
    (await cluster.get('pods')).items.map(({ metadata, status }) => [metadata.name, status.podIP])
  )
  const { clusterIP, ports } = (await cluster.get('service', 'a')).spec
  const ingress = await until(
    'the Ingress has an address',
    async () => (await cluster.get('ingress', 'a')).status.loadBalancer.ingress?.[0].ip
  )
  const addressesFromPods = {
    ...ips,
    net1: `${ips.net1}:8081`,
    net2: `${ips.net2}:8082`,
    service: clusterIP,
    ingress,
    host: `host.kabuki.internal:${hostPort}`
  }
  const addressesFromHost = {
    nodePort: `127.0.0.1:${await hostPortOf(cluster, ports[0].nodePort)}`,
    ingress: `${ingress}:${portOnHost}`,
    a: `${ips.a}:${portOnHost}`
  }
  const commandFor = (to: string) =>
    `timeout ${timeoutSeconds} ${to === 'dns' ? 'nslookup -type=a a.default.svc.cluster.local' : `wget -qO- ${addressesFromPods[to]}`} >/dev/null 2>&1`
  /** Makes the calls in parallel, and returns those that fail. */
  const findFailingCalls = async (calls: readonly string[]): Promise<string[]> => {
    const failingCallsFrom = async (from: string): Promise<string[]> => {
      const servers = calls.filter(call => call.startsWith(`${from}>`)).map(call => call.split('>')[1])
      if (from === 'host')
        return Promise.all(
          servers.map(async to => ((await isReachableFromHost(`http://${addressesFromHost[to]}`)) ? '' : `host>${to}`))
        )
      const script = servers.map(to => `(${commandFor(to)} || echo '${from}>${to}') &`).join(' ')
      return (await cluster.kubectlOk('exec', from, '--', 'sh', '-c', `${script} wait`)).split('\n')
    }
    return (await Promise.all([...new Set(calls.map(call => call.split('>')[0]))].map(failingCallsFrom)))
      .flat()
      .filter(Boolean)
      .sort()
  }
  return { run, commandFor, findFailingCalls }
}

for (const runtime of ['stand-in', 'runc'].filter(name => name.includes(process.env.ONLY ?? '')))
  t.test(runtime, { skip: runtime === 'runc' && containerSkipReason() }, async t => {
    const registry = runtime === 'runc' ? await startRegistry(['busybox']) : undefined
    const args = [
      '--runtime',
      runtime,
      '--nodes',
      '2',
      '--stores',
      '1',
      '--node-grace',
      '10m',
      '--allow-host-ports',
      String(hostPort)
    ]
    const cluster = await TestCluster.up({ args, env: { XDG_CACHE_HOME: folder } })
    t.teardown(() => Promise.all([cluster.end(), registry?.stop()]))
    const { run, commandFor, findFailingCalls } = await deploy(cluster, registry?.image('busybox') ?? standInImage)
    const chaos = (commandLine: string, ...extraArgs: string[]) =>
      cluster.kabukiOk('chaos', ...commandLine.split(' '), ...extraArgs)
    // Without a delegated cgroup, `kabuki chaos` warns that the fault does not affect traffic sent by hostNetwork pods.
    const missesHostNetwork = (await chaos('slow worker-1 --by 20ms')).includes('hostNetwork')
    if (missesHostNetwork) t.pass('link faults affect hostNetwork clients', { skip: 'no cgroup v2 is delegated' })
    const calls = [
      ...new Set(`${rows.map(row => row[2]).join(' ')} far>dns net2>far net2>host net1>near`.split(' '))
    ].filter(call => !(runtime === 'runc' && call === 'host>a') && !(missesHostNetwork && call.startsWith('net')))
    const retryFailingCalls = async (selectedCalls: string[]): Promise<string[]> => {
      let remaining = selectedCalls
      await until('the calls succeed', async () => {
        remaining = await findFailingCalls(remaining)
        return remaining.length === 0
      }).catch(() => undefined)
      return remaining
    }
    t.strictSame(await retryFailingCalls(calls), [], 'all calls succeed over a link that is a little slow')
    await chaos('heal')

    for (const [faults, targets, names] of rows)
      for (const fault of faults) {
        await chaos(`${fault} ${targets}`, ...(flags[fault] ?? []))
        if (targets === 'worker-1') await chaos('heal worker-1 control-0') // `kubectl exec` needs this link.
        const affected = calls.filter(call => names.split(' ').includes(call))
        const failed = await findFailingCalls(calls)
        const missed = affected.filter(call => !failed.includes(call))
        const wronglyAffected = await retryFailingCalls(failed.filter(call => !affected.includes(call)))
        t.strictSame(
          { missed, harmed: wronglyAffected },
          { missed: [], harmed: [] },
          `${fault} ${targets} affects exactly the expected calls`
        )
        await chaos('heal')
        t.strictSame(await retryFailingCalls(affected), [], 'the calls succeed after healing')
      }

    await chaos('partition pod/run=a')
    await cluster.kubectlOk('delete', 'pod', 'a')
    await run('a', 'worker-2', 80, `${commandFor('far')} && echo reached || echo failed; sleep 600`)
    const first = await until(
      'the new pod has called',
      async () => /reached|failed/.exec((await cluster.kubectl('logs', 'a')).stdout)?.[0]
    )
    t.equal(first, 'failed', 'a pod created during the fault is affected from its first call')
    await cluster.kubectlOk('label', 'pod', 'a', 'run-')
    t.strictSame(await retryFailingCalls(['a>far']), [], 'a pod that loses the label is no longer affected')
  })
