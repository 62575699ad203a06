// Tests that a pod's author cannot reach a server on the host through any setting that takes an address. The server is
// reachable only through the Endpoints that an administrator creates.

import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { until } from '../cli-cluster-harness.js'
import type { WorkloadScenario } from './scenario.js'

const pod = (name: string, container: object, spec: object = {}) => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name },
  spec: { terminationGracePeriodSeconds: 0, containers: [{ name, ...container }], ...spec }
})

function accessAttempts(port: number): readonly object[] {
  const get = (host: string, path: string) => ({ httpGet: { host, port, path } })
  const urls = ['127.0.0.1', '[::ffff:127.0.0.1]', '0.0.0.0', '127.1', 'alias', 'outside'].map(
    host => `http://${host}:${port}/shell`
  )
  const script = `for url in ${urls.map(url => `'${url}'`).join(' ')}; do wget -qO- "$url" 2>/dev/null; done; until wget -qO- http://program/allowed 2>/dev/null; do sleep 0.2; done`
  const hostAliases = [{ ip: '::ffff:7f00:1', hostnames: ['alias'] }]
  const config = `server { listen 80; location /passed { proxy_pass http://0.0.0.0:${port}; } location /sent { return 302 http://localhost:${port}/redirect; } }`
  const mounted = { volumeMounts: [{ name: 'config', mountPath: '/etc/nginx/conf.d' }] }
  return [
    {
      apiVersion: 'v1',
      kind: 'Service',
      metadata: { name: 'outside' },
      spec: { type: 'ExternalName', externalName: 'localhost' }
    },
    { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'config' }, data: { 'default.conf': config } },
    pod('shell', { image: 'busybox', command: ['sh', '-c', script] }, { hostAliases, restartPolicy: 'Never' }),
    pod('probed', { image: 'nginx', readinessProbe: { ...get('localhost', '/probe'), periodSeconds: 1 } }),
    pod('hooked', { image: 'nginx', lifecycle: { postStart: get('127.0.0.1', '/hook') } }, { restartPolicy: 'Never' }),
    pod('proxy', { image: 'nginx', ...mounted }, { volumes: [{ name: 'config', configMap: { name: 'config' } }] })
  ]
}

const serviceForHostPort = (port: number): readonly object[] => [
  { apiVersion: 'v1', kind: 'Service', metadata: { name: 'program' }, spec: { ports: [{ port: 80 }] } },
  {
    apiVersion: 'v1',
    kind: 'Endpoints',
    metadata: { name: 'program' },
    subsets: [{ addresses: [{ ip: '127.0.0.1' }], ports: [{ port }] }]
  }
]

export const hostIsolation: WorkloadScenario = {
  name: 'host-isolation',
  title: 'a pod reaches a server on the host only through Endpoints that an administrator creates',
  async run(t, { kubectl, apply }) {
    const requestedPaths: string[] = []
    const hostServer = createServer(({ url = '' }, response) =>
      response.end(`${requestedPaths.push(url)} from the host`)
    )
    await once(hostServer.listen(0, '127.0.0.1'), 'listening')
    t.teardown(() => void hostServer.close())
    const { port } = hostServer.address() as AddressInfo
    await apply(...serviceForHostPort(port), ...accessAttempts(port))
    await kubectl('wait', 'pod/proxy', '--for=condition=Ready')
    await kubectl('exec', 'proxy', '--', 'sh', '-c', 'wget -qO- localhost/passed; wget -qO- localhost/sent; true')
    await kubectl('wait', 'pod/shell', '--for=jsonpath={.status.phase}=Succeeded')
    await until('the probe and the hook have failed', async () => {
      const reasons = await kubectl('get', 'events', '-o=jsonpath={.items[*].reason}')
      return reasons.includes('Unhealthy') && reasons.includes('FailedPostStartHook')
    })
    t.strictSame(requestedPaths, ['/allowed'])
  }
}
