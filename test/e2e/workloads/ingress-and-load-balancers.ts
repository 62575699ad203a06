import { readFileSync } from 'node:fs'
import { request as plain } from 'node:http'
import { request as secure } from 'node:https'
import { join } from 'node:path'
import { canBindLowPorts } from '../../support/host.js'
import { skipUnlessLoopbackRange } from '../../support/prerequisites.js'
import { until } from '../cli-cluster-harness.js'
import { writeSelfSigned } from '../self-signed-certificate.js'
import type { WorkloadScenario } from './scenario.js'

const app = (name: string) => [
  {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name, labels: { app: name } },
    spec: {
      containers: [
        {
          name,
          image: 'hashicorp/http-echo',
          args: [`-text=this is ${name}`, '-listen=:5678'],
          ports: [{ containerPort: 5678 }]
        }
      ]
    }
  },
  {
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { name },
    spec: {
      type: name === 'shop' ? 'LoadBalancer' : 'ClusterIP',
      selector: { app: name },
      ports: [{ port: 80, targetPort: 5678 }]
    }
  }
]

const path = (prefix: string, name: string) => ({
  path: prefix,
  pathType: 'Prefix',
  backend: { service: { name, port: { number: 80 } } }
})

const ingress = {
  apiVersion: 'networking.k8s.io/v1',
  kind: 'Ingress',
  metadata: { name: 'entrance' },
  spec: {
    ingressClassName: 'nginx',
    tls: [{ hosts: ['safe.test'], secretName: 'certificate' }],
    rules: [
      { host: 'shop.test', http: { paths: [path('/', 'shop'), path('/help', 'help')] } },
      { host: 'safe.test', http: { paths: [path('/', 'shop')] } }
    ]
  }
}

export const ingressAndLoadBalancers: WorkloadScenario = {
  name: 'ingress-and-load-balancers',
  title: 'Ingresses and load balancers route external requests to pods',
  async run(t, { kubectl, apply, cluster }) {
    const [key, certificate] = ['key.pem', 'cert.pem'].map(name => join(cluster.dataDir, name)) as [string, string]
    await writeSelfSigned({ key, certificate }, { commonName: ['safe.test'] }, ['safe.test'])
    await kubectl('create', 'secret', 'tls', 'certificate', `--cert=${certificate}`, `--key=${key}`)
    await apply(...app('shop'), ...app('help'), ingress)
    if (skipUnlessLoopbackRange)
      return t.pass('load balancer and Ingress addresses are reachable', { skip: skipUnlessLoopbackRange })

    const waitForAddress = async (resource: string) =>
      until(`${resource} has an address`, () =>
        kubectl('get', resource, '-o', 'jsonpath={.status.loadBalancer.ingress[0].ip}')
      )
    const fetchText = (host: string, address: string, url = '/', isSecure = false): Promise<string> =>
      new Promise((resolve, reject) => {
        const port = (isSecure ? 443 : 80) + (canBindLowPorts ? 0 : 50_000)
        const options = {
          host: address,
          port,
          path: url,
          headers: { host },
          servername: host,
          ca: isSecure ? readFileSync(certificate) : undefined,
          timeout: 5_000
        }
        const call = (isSecure ? secure : plain)(options, response => {
          let text = `${response.statusCode} `
          response.on('data', chunk => (text += chunk)).on('end', () => resolve(text.trim()))
        })
        call.on('error', reject).end()
      })
    const waitForResponse = (text: string, ...args: Parameters<typeof fetchText>) =>
      until(text, async () => (await fetchText(...args)) === text, 60_000)

    t.ok(
      await waitForResponse('200 this is shop', 'any', await waitForAddress('service/shop')),
      'the load balancer routes to its pod'
    )
    await kubectl('patch', 'service', 'shop', '-p', '{"spec":{"externalTrafficPolicy":"Local"}}')
    const healthPort = await kubectl('get', 'service', 'shop', '-o', 'jsonpath={.spec.healthCheckNodePort}')
    const podHostIp = await kubectl('get', 'pod', 'shop', '-o', 'jsonpath={.status.hostIP}')
    const nodes = (await kubectl('get', 'nodes', '-o', 'jsonpath={.items[*].status.addresses[0].address}')).split(' ')
    const healthOf = (node: string) => fetch(`http://${node}:${healthPort}`).then(({ status }) => status)
    const mode = await kubectl('exec', 'shop', '--', 'wget', '-qO-', `http://${podHostIp}:10249/proxyMode`)
    t.equal(mode, 'iptables', 'kube-proxy serves /proxyMode on its own port')
    for (const node of nodes)
      await until(
        `the health check of ${node} reports whether it has a local endpoint`,
        async () => (await healthOf(node)) === (node === podHostIp ? 200 : 503)
      )

    const ingressAddress = await waitForAddress('ingress/entrance')
    t.ok(await waitForResponse('200 this is shop', 'shop.test', ingressAddress))
    t.ok(await waitForResponse('200 this is help', 'shop.test', ingressAddress, '/help/me'))
    t.match(await fetchText('other.test', ingressAddress), /^404 /)
    t.match(await fetchText('safe.test', ingressAddress), /^308/, 'a TLS host redirects HTTP to HTTPS')
    t.ok(
      await waitForResponse('200 this is shop', 'safe.test', ingressAddress, '/', true),
      'the Ingress serves HTTPS with the configured certificate'
    )
  }
}
