// Compares the traffic between two real pods through a Service with the same traffic to the pod's own address. One pod
// runs a Redis server, and the other runs redis-benchmark.

import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { kubectlPath } from '../build/kubectl-helm-binaries.js'
import { type Measurement, measureInRounds, type PerformanceTarget } from './scenario.js'

const rounds = 25
/**
 * The options for redis-benchmark. The total number of connections is low enough that the client pod does not run out
 * of ports.
 */
const loads = [
  { name: 'Service: requests', unit: '/s', options: '-t ping_mbulk -c 16 -n 50000' },
  { name: 'Service: throughput', unit: 'MB/s', options: '-t set -c 2 -n 1000 -d 1000000' },
  { name: 'Service: connections', unit: '/s', options: '-t ping_mbulk -c 4 -n 500 -k 0' }
]

export const serviceTrafficTargets: readonly PerformanceTarget[] = loads
  .slice(0, 2)
  .map(({ name }) => ({ measurement: name, at: 'least', value: 0.9, of: 'ratio' }))

export async function measureServiceTraffic(kubeconfig: string, redisImage: string): Promise<Measurement[]> {
  const kubectl = async (...args: string[]): Promise<string> =>
    (await promisify(execFile)(kubectlPath(), ['--kubeconfig', kubeconfig, ...args])).stdout
  await kubectl('run', 'server', '--image', redisImage, '--port', '6379', '--expose', '--', '--save', '')
  await kubectl('run', 'client', '--image', redisImage)
  await kubectl('wait', '--for=condition=Ready', 'pod/server', 'pod/client', '--timeout=2m')
  const service = await kubectl('get', 'service/server', '-o=jsonpath={.spec.clusterIP}')
  const pod = await kubectl('get', 'pod/server', '-o=jsonpath={.status.podIP}')
  const execInClient = (script: string): Promise<string> =>
    kubectl('exec', 'client', '--', 'timeout', '120', 'sh', '-c', script)
  await execInClient(`until redis-cli -h ${service} ping; do sleep 0.1; done`)
  const measurements: Measurement[] = []
  for (const { name, unit, options } of loads) {
    const measureVia = (host: string) => async (): Promise<Measurement[]> => {
      const csv = await execInClient(`redis-benchmark -h ${host} --csv ${options}`)
      return [{ name, unit, value: Number(/^"\w+","([\d.]+)"/m.exec(csv)?.[1]) }]
    }
    measurements.push(...(await measureInRounds(rounds, measureVia(service), measureVia(pod))))
  }
  return measurements
}
