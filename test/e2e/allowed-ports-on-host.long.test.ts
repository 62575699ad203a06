// Pods of both runtimes reach the listed ports of the host as host.kabuki.internal, and no others.

import { once } from 'node:events'
import * as fs from 'node:fs'
import { createServer, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import t, { type Test } from 'tap'
import { startCluster } from '../../lib/index.js'
import { skipUnlessLong } from '../support/long.js'
import { TestCluster, until } from './cli-cluster-harness.js'
import { containerSkipReason } from './containers/host-requirements.js'
import { startRegistry } from './containers/registry.js'

if (skipUnlessLong) {
  t.plan(0, skipUnlessLong)
  process.exit()
}
t.setTimeout(0)
const timeout = 300_000
const host = 'host.kabuki.internal'

async function serve(t: Test, port = 0): Promise<{ server: Server; port: number }> {
  const server = createServer((request, response) => response.end(`hello ${request.socket.remoteAddress}`))
  await once(server.listen(port, '127.0.0.1'), 'listening')
  t.teardown(() => server.close())
  return { server, port: (server.address() as AddressInfo).port }
}

/** `pods` maps each pod's name to its image and any extra spec fields. */
async function check(t: Test, runtime: string, pods: Record<string, readonly [string, object?]>): Promise<void> {
  const [listed, late, unlisted] = [await serve(t), await serve(t), await serve(t)]
  late.server.close()
  const folder = fs.mkdtempSync(`${tmpdir()}/kabuki-allowed-`)
  const fetchHost = `fetch('http://${host}:${listed.port}').then(response => response.text()).then(console.log, console.log)`
  fs.writeFileSync(
    `${folder}/app.mjs`,
    `setInterval(() => ${fetchHost}, 500)\nexport default () => new Promise(() => {})`
  )
  const args = [
    '--runtime',
    runtime,
    '--nodes',
    '1',
    `--allow-host-ports=${listed.port},${late.port}`,
    `--image=app=${folder}/app.mjs`
  ]
  const cluster = await TestCluster.up({ args, env: { XDG_CACHE_HOME: folder } })
  t.teardown(async () => {
    await cluster.end()
    fs.rmSync(folder, { recursive: true, force: true })
  })
  for (const [name, [image, spec = {}]] of Object.entries(pods))
    await cluster.kubectlOk(
      'run',
      name,
      '--image',
      image,
      `--overrides=${JSON.stringify({ spec })}`,
      '--',
      'sleep',
      '1000'
    )
  await cluster.kubectlOk('run', 'app', '--image', 'app')
  await cluster.kubectlOk('create', 'service', 'externalname', 'db', '--external-name', host)
  await until('the module reaches the host', async () => /hello/.test(await cluster.kubectlOk('logs', 'app')))

  const expectOutput = async (line: string, expected: RegExp, names = Object.keys(pods)): Promise<void> => {
    for (const name of names) {
      const isPrinted = async (): Promise<true> => {
        const text = await cluster.kubectlOk('exec', name, '--', 'sh', '-c', `${line} 2>&1; echo " status $?"`)
        if (!expected.test(text)) throw new Error(text)
        return true
      }
      t.ok(await until(`${name}: ${line}`, isPrinted), `${name}: ${line} prints ${expected}`)
    }
  }
  const get = (port: number, name = host): string => `timeout 2 wget -qO- http://${name}:${port}`
  await expectOutput(get(listed.port), /hello 127\.0\.0\.1 /)
  await expectOutput(get(listed.port, 'db'), /hello/)
  await expectOutput(`grep ${host} /etc/hosts`, /^10\.0\.2\.254\t/)
  await expectOutput(`nslookup ${host}`, /10\.0\.2\.254/)
  await expectOutput(get(unlisted.port), /refused/)
  await expectOutput(get(late.port), /refused/)
  const { server } = await serve(t, late.port)
  await expectOutput(get(late.port), /hello/)
  server.close()
  await expectOutput(get(late.port), /refused/)

  await serve(t, late.port)
  const egress = [{ to: [{ ipBlock: { cidr: '10.0.2.254/32' } }], ports: [{ port: late.port }] }]
  const spec = { podSelector: {}, policyTypes: ['Egress'], egress }
  const policy = { apiVersion: 'networking.k8s.io/v1', kind: 'NetworkPolicy', metadata: { name: 'one-port' }, spec }
  fs.writeFileSync(`${folder}/policy.json`, JSON.stringify(policy))
  await cluster.kubectlOk('create', '-f', `${folder}/policy.json`)
  const isolated = Object.keys(pods).filter(name => name !== 'host-network')
  await expectOutput(get(listed.port), /status (124|143)/, isolated)
  await expectOutput(get(late.port), /hello/)
}

t.test('stand-in pods reach only the allowed host ports', { timeout }, t =>
  check(t, 'stand-in', { 'stand-in': ['busybox'] })
)

t.test(
  'real containers reach only the allowed host ports',
  { timeout, skip: containerSkipReason() ?? false },
  async t => {
    const registry = await startRegistry(['busybox'])
    t.teardown(() => registry.stop())
    const image = registry.image('busybox')
    await check(t, 'runc', {
      real: [image],
      'host-network': [image, { hostNetwork: true, dnsPolicy: 'ClusterFirstWithHostNet' }],
      'stand-in': ['busybox', { runtimeClassName: 'stand-in' }]
    })
  }
)

t.test('invalid allowHostPorts options are rejected', { timeout }, async t => {
  for (const port of [0, 65_536, '53/udp'])
    await t.rejects(startCluster({ allowHostPorts: [80, port as number] }), /TCP ports from 1 to 65535/)
  await t.rejects(startCluster({ allowHostPorts: [80], runtime: 'simulated' }), /no effect with --runtime simulated/)
  await t.rejects(
    startCluster({ allowHostPorts: [80], serviceCidr: '10.0.0.0/16' }),
    /another --service-cluster-ip-range/
  )
})
