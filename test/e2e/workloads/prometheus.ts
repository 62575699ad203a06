// Tests that a real Prometheus can scrape the kubelets and the API server with a token that permits nothing else. The
// targets are static, because Debian's Prometheus has no Kubernetes service discovery.

import { spawn, spawnSync } from 'node:child_process'
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { until } from '../cli-cluster-harness.js'
import { reservePorts } from '../host-ports.js'
import type { WorkloadScenario } from './scenario.js'

const program = process.env.KABUKI_PROMETHEUS ?? 'prometheus'
const account = 'prometheus'

const rbacObjects = (namespace: string) => [
  { apiVersion: 'v1', kind: 'ServiceAccount', metadata: { name: account } },
  {
    apiVersion: 'rbac.authorization.k8s.io/v1',
    kind: 'ClusterRole',
    metadata: { name: `${namespace}-scraper` },
    rules: [
      { apiGroups: [''], resources: ['nodes/metrics'], verbs: ['get'] },
      { nonResourceURLs: ['/metrics'], verbs: ['get'] }
    ]
  },
  {
    apiVersion: 'rbac.authorization.k8s.io/v1',
    kind: 'ClusterRoleBinding',
    metadata: { name: `${namespace}-scraper` },
    roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name: `${namespace}-scraper` },
    subjects: [{ kind: 'ServiceAccount', name: account, namespace }]
  }
]

/** Builds the Prometheus configuration. It is written as JSON, which is valid YAML. */
function prometheusConfig(server: string, nodes: readonly string[], token: string): object {
  const access = { authorization: { credentials: token }, tls_config: { insecure_skip_verify: true } }
  const kubeletJob = (path: string) => ({
    job_name: path,
    scheme: 'https',
    metrics_path: path,
    ...access,
    static_configs: [{ targets: nodes.map(node => `${node}:10250`) }]
  })
  const api = {
    job_name: 'apiserver',
    scheme: 'https',
    ...access,
    static_configs: [{ targets: [server.replace('https://', '')] }]
  }
  return {
    global: { scrape_interval: '1s' },
    scrape_configs: [...['/metrics', '/metrics/cadvisor', '/metrics/probes', '/metrics/resource'].map(kubeletJob), api]
  }
}

interface Target {
  readonly health: string
  readonly lastError: string
  readonly scrapePool: string
}

export const prometheusScraping: WorkloadScenario = {
  name: 'prometheus',
  title: 'Prometheus scrapes the kubelets and the API server',
  async run(t, { cluster, namespace, kubectl, apply }) {
    if (spawnSync(program, ['--version']).status !== 0)
      return t.pass('Prometheus scrapes the cluster', { skip: 'there is no `prometheus` here: see KABUKI_PROMETHEUS' })
    await apply(...rbacObjects(namespace))
    const token = (await kubectl('create', 'token', account)).trim()
    const server = (await kubectl('config', 'view', '-o', 'jsonpath={.clusters[0].cluster.server}')).trim()
    const addresses = '{.items[*].status.addresses[?(@.type=="InternalIP")].address}'
    const nodes = (await kubectl('get', 'nodes', '-o', `jsonpath=${addresses}`)).trim().split(' ')
    const [file, data] = [join(cluster.dataDir, 'prometheus.json'), join(cluster.dataDir, 'prometheus')] as const
    writeFileSync(file, JSON.stringify(prometheusConfig(server, nodes, token)))
    const address = `127.0.0.1:${reservePorts()}`
    const child = spawn(
      program,
      [`--config.file=${file}`, `--storage.tsdb.path=${data}`, `--web.listen-address=${address}`],
      {
        stdio: 'ignore'
      }
    )
    t.teardown(() => {
      child.kill('SIGKILL')
      rmSync(data, { recursive: true, force: true, maxRetries: 3 })
    })
    const queryApi = async (path: string) =>
      ((await (await fetch(`http://${address}/api/v1/${path}`)).json()) as { data: never }).data
    const up = await until('all targets are up', async () => {
      const { activeTargets = [] } = (await queryApi('targets')) as { activeTargets?: Target[] }
      const down = activeTargets.find(({ health }) => health !== 'up')
      if (down !== undefined) throw new Error(`${down.scrapePool}: ${down.lastError}`)
      return activeTargets.length > 1 && activeTargets
    })
    t.strictSame([...new Set(up.map(({ scrapePool }) => scrapePool))].sort(), [
      '/metrics',
      '/metrics/cadvisor',
      '/metrics/probes',
      '/metrics/resource',
      'apiserver'
    ])
    const { result } = (await queryApi('query?query=sum(node_memory_working_set_bytes)')) as {
      result: { value: [number, string] }[]
    }
    t.ok(Number(result[0]?.value[1]) > 1 << 20, 'Prometheus has the memory usage of the nodes')
  }
}
