// Compares the traffic between two real pods through a Service with the same traffic to the pod's own address. One pod
// runs a Redis server, and the other runs redis-benchmark.

import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { kubectlPath } from '../build/kubectl-layer.js'
import { type Figure, inRounds, type Mark } from './scenario.js'

const rounds = 25
/** The options for redis-benchmark. The total number of connections is low enough that the client pod does not run out of ports. */
const loads = [
  { name: 'Service: requests', unit: '/s', options: '-t ping_mbulk -c 16 -n 50000' },
  { name: 'Service: throughput', unit: 'MB/s', options: '-t set -c 2 -n 1000 -d 1000000' },
  { name: 'Service: connections', unit: '/s', options: '-t ping_mbulk -c 4 -n 500 -k 0' }
]

export const serviceMarks: readonly Mark[] = loads.slice(0, 2).map(({ name }) => ({ figure: name, at: 'least', value: 0.9, of: 'ratio' }))

export async function serviceTraffic(kubeconfig: string, redisImage: string): Promise<Figure[]> {
  const kubectl = async (...words: string[]): Promise<string> =>
    (await promisify(execFile)(kubectlPath(), ['--kubeconfig', kubeconfig, ...words])).stdout
  await kubectl('run', 'server', '--image', redisImage, '--port', '6379', '--expose', '--', '--save', '')
  await kubectl('run', 'client', '--image', redisImage)
  await kubectl('wait', '--for=condition=Ready', 'pod/server', 'pod/client', '--timeout=2m')
  const service = await kubectl('get', 'service/server', '-o=jsonpath={.spec.clusterIP}')
  const pod = await kubectl('get', 'pod/server', '-o=jsonpath={.status.podIP}')
  const inClient = (script: string): Promise<string> => kubectl('exec', 'client', '--', 'timeout', '120', 'sh', '-c', script)
  await inClient(`until redis-cli -h ${service} ping; do sleep 0.1; done`)
  const figures: Figure[] = []
  for (const { name, unit, options } of loads) {
    const side = (host: string) => async (): Promise<Figure[]> => {
      const csv = await inClient(`redis-benchmark -h ${host} --csv ${options}`)
      return [{ name, unit, value: Number(/^"\w+","([\d.]+)"/m.exec(csv)?.[1]) }]
    }
    figures.push(...(await inRounds(rounds, side(service), side(pod))))
  }
  return figures
}
