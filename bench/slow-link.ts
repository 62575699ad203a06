// The `slow-link` benchmark measures the throughput of one download between two real pods, while `chaos slow` delays
// the link between their nodes.

import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { kubectlPath } from '../build/kubectl-helm-binaries.js'
import { withRuncCluster } from './runc-cluster.js'
import { type Measurement, measureInRounds, type Scenario } from './scenario.js'

const rounds = 5
const fileMib = 200
const delaysMs = [0, 1, 10]

export const slowLink: Scenario = {
  name: 'slow-link',
  description: `a real pod downloads ${fileMib} MiB from a pod on another node, with a delay in each direction`,
  targets: [{ measurement: 'delay of 1 ms', at: 'least', value: 50 }],
  run: () =>
    withRuncCluster(['--nodes', '2'], async (cluster, registry) => {
      const kubectl = async (...args: string[]): Promise<string> =>
        (await promisify(execFile)(kubectlPath(), ['--kubeconfig', cluster.kubeconfig, ...args])).stdout
      const run = (name: string, nodeName: string, script: string): Promise<string> =>
        kubectl(
          'run',
          name,
          '--image',
          registry.image('busybox'),
          '--overrides',
          JSON.stringify({ spec: { nodeName } }),
          '--',
          'sh',
          '-c',
          script
        )
      await run('server', 'worker-1', `truncate -s ${fileMib}M /file; httpd -f -h /`)
      await run('client', 'worker-2', 'sleep 3600')
      await kubectl('wait', '--for=condition=Ready', 'pod/server', 'pod/client', '--timeout=2m')
      const address = await kubectl('get', 'pod/server', '-o=jsonpath={.status.podIP}')
      const measurements: Measurement[] = []
      for (const delayMs of delaysMs) {
        if (delayMs > 0) await cluster.command('chaos', 'slow', 'worker-1', 'worker-2', '--by', `${delayMs}ms`)
        const download = async (): Promise<Measurement[]> => {
          const times = await kubectl(
            'exec',
            'client',
            '--',
            'sh',
            '-c',
            `time -p timeout 120 wget -qO /dev/null ${address}/file 2>&1`
          )
          return [
            { name: `delay of ${delayMs} ms`, unit: 'MiB/s', value: fileMib / Number(/^real (.+)/m.exec(times)?.[1]) }
          ]
        }
        measurements.push(...(await measureInRounds(rounds, download)))
        await cluster.command('chaos', 'heal')
      }
      return measurements
    })
}
