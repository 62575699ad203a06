// The `faulty-volume` benchmark runs pgbench in two real pods in turns, one with a `faulty` claim and one with a
// `standard` claim. The cluster is not temporary, so both pass their syncs on to the host's disk.

import { execFile } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { kubectlPath } from '../build/kubectl-helm-binaries.js'
import { kabukiCommand } from './cluster-process.js'
import { withRuncCluster } from './runc-cluster.js'
import { type Measurement, measureInRounds, type Scenario } from './scenario.js'

const rounds = 5
const seconds = 10
const scale = 10
const clientCounts = [1, 4]
const example = fileURLToPath(new URL('../../examples/databases', import.meta.url))
const run = promisify(execFile)

const nameOf = (clients: number): string => `pgbench --client ${clients}`

export const faultyVolume: Scenario = {
  name: 'faulty-volume',
  description: `PostgreSQL's defaults at scale ${scale} on a faulty volume; the peer is a standard volume`,
  targets: clientCounts.map(clients => ({ measurement: nameOf(clients), at: 'least', value: 0.5, of: 'ratio' })),
  run: () =>
    withRuncCluster(['--nodes', '1', '--stores', '1'], async (cluster, _registry, env) => {
      await run('sh', ['-c', 'sh "$0" | "$@" image load', `${example}/image.sh`, process.execPath, kabukiCommand], {
        env
      })
      // Each server is in the namespace that has the name of its class.
      const kubectl = (namespace: string, ...args: string[]) =>
        run(kubectlPath(), ['--kubeconfig', cluster.kubeconfig, '-n', namespace, ...args])
      const pgbench = (namespace: string, ...args: string[]) =>
        kubectl(namespace, 'exec', 'postgres-0', '--', 'pgbench', '-h127.0.0.1', '-Upostgres', ...args, 'postgres')
      const manifests = readFileSync(`${example}/manifests/postgres.yaml`, 'utf8')
      for (const name of ['faulty', 'standard']) {
        await kubectl(name, 'create', 'namespace', name)
        const applied = kubectl(name, 'apply', '-f', '-')
        applied.child.stdin?.end(manifests.replace('storageClassName: faulty', `storageClassName: ${name}`))
        await applied
        await kubectl(name, 'rollout', 'status', 'statefulset/postgres', '--timeout=3m')
        await pgbench(name, '--initialize', `--scale=${scale}`)
      }
      const measurements: Measurement[] = []
      for (const clients of clientCounts) {
        const measure = (name: string) => async (): Promise<Measurement[]> => {
          const { stdout } = await pgbench(name, `--client=${clients}`, `--time=${seconds}`)
          return [{ name: nameOf(clients), unit: 'transactions/s', value: Number(/^tps = (\S+)/m.exec(stdout)?.[1]) }]
        }
        measurements.push(...(await measureInRounds(rounds, measure('faulty'), measure('standard'))))
      }
      return measurements
    })
}
