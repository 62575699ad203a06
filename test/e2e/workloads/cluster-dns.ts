import { Resolver } from 'node:dns/promises'
import { canBindLowPorts } from '../../support/host.js'
import { skipUnlessLoopbackRange } from '../../support/prerequisites.js'
import { until } from '../cli-cluster-harness.js'
import type { WorkloadScenario } from './scenario.js'

const externalIp = '203.0.113.80' // RFC 5737 reserves this address for documentation, so no machine has it.

const web = [
  {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'web', labels: { app: 'web' } },
    spec: { containers: [{ name: 'web', image: 'nginx', ports: [{ containerPort: 80 }] }] }
  },
  {
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { name: 'web' },
    spec: { selector: { app: 'web' }, externalIPs: [externalIp], ports: [{ name: 'http', port: 80 }] }
  }
]

const lookupPod = (namespace: string) => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name: 'asker' },
  spec: {
    restartPolicy: 'Never',
    containers: [
      {
        name: 'asker',
        image: 'busybox',
        command: [
          'sh',
          '-c',
          [
            // The Service gets its endpoint a moment after the pod is Ready.
            'until wget -qO page web; do sleep 0.1; done',
            `dig +short _http._tcp.web.${namespace}.svc.cluster.local SRV`,
            'cat /etc/resolv.conf',
            "wget -qO- web | grep -o '<title>.*</title>'",
            `until wget -qO page ${externalIp} 2>/dev/null; do sleep 0.1; done`,
            'grep -c Welcome page'
          ].join('\n')
        ]
      }
    ]
  }
})

export const clusterDns: WorkloadScenario = {
  name: 'cluster-dns',
  title: 'cluster DNS resolves the names of Services',
  async run(t, { kubectl, apply, cluster, namespace }) {
    await apply(...web)
    await kubectl('wait', 'pod/web', '--for=condition=Ready')
    await apply(lookupPod(namespace))
    await kubectl('wait', 'pod/asker', '--for=jsonpath={.status.phase}=Succeeded')
    const log = await kubectl('logs', 'asker')
    const server = (await cluster.get('service', 'kube-dns', '-n', 'kube-system')).spec.clusterIP
    t.match(log, `0 100 80 web.${namespace}.svc.cluster.local.`)
    t.match(log, `nameserver ${server}`)
    t.match(
      log,
      /<title>Welcome to nginx![^\n]*\n[1-9]\n/,
      'the Service is reachable by name, and by an external IP that the host does not have'
    )

    t.match(
      await cluster.kabukiOk('route', `web.${namespace}:80`),
      new RegExp(`^${namespace}/web: a random endpoint(.|\\n)*: by chance`)
    )
    if (skipUnlessLoopbackRange) return t.pass('the host can use the cluster DNS', { skip: skipUnlessLoopbackRange })
    const resolver = new Resolver({ timeout: 2_000 })
    resolver.setServers([`${server}:${canBindLowPorts ? 53 : 50_053}`])
    const { clusterIP } = (await cluster.get('service', 'web', '-n', namespace)).spec
    const found = await until('the host resolves the Service through the cluster DNS', () =>
      resolver.resolve4(`web.${namespace}.svc.cluster.local`)
    )
    t.strictSame(found, [clusterIP])
  }
}
