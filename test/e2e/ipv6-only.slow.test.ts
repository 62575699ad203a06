// Tests an IPv6-only cluster, like kind's `ipFamily: ipv6`. Its objects must have IPv6 addresses, and those addresses
// must be reachable.

import t from 'tap'
import { hostPortOf, TestCluster, until } from './cli-cluster-harness.js'

t.test('an IPv6-only cluster gives reachable IPv6 addresses to nodes, pods and Services', async t => {
  const args = ['--nodes', '1', '--stores', '1', '--service-cluster-ip-range', 'fd00:10:96::/112']
  const cluster = await TestCluster.up({ args })
  t.teardown(() => cluster.end('SIGKILL'))
  await cluster.kubectlOk('run', 'web', '--image=nginx', '--port=80')
  await cluster.kubectlOk('expose', 'pod', 'web', '--type=NodePort')
  await cluster.kubectlOk('wait', '--for=condition=Ready', 'pod/web')
  const [node, pod, service] = [
    await cluster.get('node', 'worker-1'),
    await cluster.get('pod', 'web'),
    await cluster.get('service', 'web')
  ]
  t.hasStrict(node.status.addresses, [{ type: 'InternalIP', address: 'fd00:10:244:1::1' }, { type: 'Hostname' }])
  t.match(pod.status, {
    hostIP: 'fd00:10:244:1::1',
    podIP: /^fd00:10:244:1::\w+$/,
    podIPs: [{ ip: pod.status.podIP }]
  })
  t.match(service.spec, { clusterIP: /^fd00:10:96::\w+$/, ipFamilies: ['IPv6'], ipFamilyPolicy: 'SingleStack' })
  const slices = await until('each Service has its endpoints', async () => {
    const { items } = await cluster.get('endpointslices', '-A')
    return items.length === 3 && items.every(({ endpoints }: { endpoints?: unknown }) => endpoints) && items
  })
  t.strictSame([...new Set(slices.map(({ addressType }: { addressType: string }) => addressType))], ['IPv6'])

  const { podIP } = pod.status
  const [{ nodePort }] = service.spec.ports
  const urls = ['web', `[${service.spec.clusterIP}]`, `[${podIP}]`, `[fd00:10:244:1::1]:${nodePort}`].map(
    host => `http://${host}/`
  )
  const lines = [
    'until wget -qO- http://web/ >/dev/null; do sleep 0.1; done',
    ...urls.map(url => `wget -qO- ${url} | grep '<title>'`),
    `nslookup ${service.spec.clusterIP}`,
    'curl -sk "https://[$KUBERNETES_SERVICE_HOST]:$KUBERNETES_SERVICE_PORT/version"'
  ]
  await cluster.kubectlOk('run', 'caller', '--image=busybox', '--restart=Never', '--', 'sh', '-c', lines.join('\n'))
  await cluster.kubectlOk('wait', '--for=jsonpath={.status.containerStatuses[0].state.terminated.reason}', 'pod/caller')
  const callerLog = await cluster.kubectlOk('logs', 'caller')
  t.equal(callerLog.match(/Welcome to nginx/g)?.length, urls.length, callerLog)
  t.match(callerLog, /ip6\.arpa\tname = web\.default\.svc\.cluster\.local[\s\S]*"gitVersion"/)
  const caller = await cluster.get('pod', 'caller')
  t.ok(
    (await cluster.kubectlOk('logs', 'web')).includes(`${caller.status.podIP} - - `),
    'the server sees the pod IP of the client'
  )

  // The first annotation is `kabuki.dev/port-80`.
  const [hostAddress] = Object.values((await cluster.get('pod', 'web')).metadata.annotations)
  const fetchFrom = async (host: unknown) => (await fetch(`http://${host}/`)).text()
  t.match(await fetchFrom(hostAddress), /Welcome to nginx/, `the host reaches the pod at ${hostAddress}`)
  const page = await until('the NodePort responds', async () =>
    fetchFrom(`127.0.0.1:${await hostPortOf(cluster, nodePort)}`)
  )
  t.match(page, /Welcome to nginx/, 'the host reaches the pod at its NodePort')

  t.equal(await cluster.end(), 0)
  const ipv4Start = TestCluster.up({ dataDir: cluster.dataDir, args: ['--nodes', '1', '--stores', '1'] })
  await t.rejects(
    ipv4Start,
    /ended with 1:[\s\S]*start it with --service-cluster-ip-range fd00:10:96::\/112, or begin with another data directory/
  )
})
