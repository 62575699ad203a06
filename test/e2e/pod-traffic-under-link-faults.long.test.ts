// Tests how link faults affect traffic from a pod to another pod, to a Service and to the API. DNS does not run on any
// machine, so lookups keep working.

import t from 'tap'
import { skipUnlessLong } from '../support/long.js'
import { TestCluster, until } from './cli-cluster-harness.js'

const skip = skipUnlessLong

t.test(
  'cuts, delays and packet loss only affect traffic that crosses the faulty link',
  { skip, timeout: 900_000 },
  async t => {
    const cluster = await TestCluster.up({ args: ['--nodes', '2', '--stores', '1'] })
    t.teardown(() => cluster.end())
    const run = (name: string, nodeName: string, image: string, ...extraArgs: string[]): Promise<string> =>
      cluster.kubectlOk(
        'run',
        name,
        '--image',
        image,
        `--overrides=${JSON.stringify({ spec: { nodeName } })}`,
        ...extraArgs
      )
    await run('web', 'worker-2', 'nginx', '--port', '80', '--expose')
    await run('client', 'worker-1', 'curlimages/curl', '--command', '--', 'sleep', 'infinity')
    await cluster.kubectlOk('wait', '--for=condition=Ready', 'pod', '--all')
    const web = (await cluster.get('pod', 'web')).status.podIP

    const curl = (...args: string[]) => cluster.kubectl('exec', 'client', '--', 'curl', '-sk', ...args)
    const responds = async (url: string): Promise<boolean> => (await curl('-m', '2', url)).code === 0
    const listReachable = async (): Promise<string> => {
      const checks = {
        pod: responds(`http://${web}`),
        service: responds('http://web'),
        api: responds('https://kubernetes/version'),
        dns: cluster
          .kubectl('exec', 'client', '--', 'nslookup', 'web.default.svc.cluster.local')
          .then(({ code }) => code === 0)
      }
      const results = await Promise.all(
        Object.entries(checks).map(async ([name, isReached]) => ((await isReached) ? [name] : []))
      )
      return results.flat().join(' ')
    }
    const allDestinations = 'pod service api dns'
    await until('all destinations are reachable', async () => (await listReachable()) === allDestinations)
    for (const [fault, stillReachable] of [
      ['slow worker-1 worker-2 --by 1s --jitter 100ms', 'api dns'],
      ['cut worker-2 worker-1 --one-way', 'api dns'],
      ['lose worker-1 worker-2 --share 100%', 'api dns'],
      ['slow worker-1 control-0 --by 1s --one-way', 'pod service dns']
    ] as const) {
      await cluster.kabukiOk('chaos', ...fault.split(' '))
      await t.resolves(
        until(`only ${stillReachable} is reached`, async () => (await listReachable()) === stillReachable, 60_000),
        fault
      )
      await cluster.kabukiOk('chaos', 'heal')
      await until(
        'all destinations are reachable again',
        async () => (await listReachable()) === allDestinations,
        60_000
      )
    }
  }
)
