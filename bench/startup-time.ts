// The `start` benchmark measures the time from launching `kabuki up` until the API is serving and every node is Ready.

import { type ClusterProcess, commandOfCheckout, warmUp, withCluster } from './cluster-process.js'
import { type Measurement, measureInRounds, type Scenario } from './scenario.js'
import { hasUpstream, withUpstream } from './upstream-control-plane.js'

const rounds = { ephemeral: 10, onDisk: 5 }

export const start: Scenario = {
  name: 'start',
  description:
    'kabuki up: 3 stores, 1 apiserver, scheduler, controllers, 3 nodes Ready; peer: kube-apiserver with one etcd, until /readyz, and for --ephemeral the checkout of --against',
  targets: [
    { measurement: 'start to ready, --ephemeral', at: 'most', value: 1000 },
    { measurement: 'start to ready', at: 'least', value: 6, of: 'ratio' }
  ],
  async run({ against }) {
    await warmUp()
    const [ephemeral, onDisk] = [startupMeasurer('start to ready, --ephemeral'), startupMeasurer('start to ready')]
    const theirs =
      against === undefined ? undefined : () => withCluster(['--ephemeral'], ephemeral, commandOfCheckout(against))
    return [
      ...(await measureInRounds(rounds.ephemeral, () => withCluster(['--ephemeral'], ephemeral), theirs)),
      ...(await measureInRounds(
        rounds.onDisk,
        () => withCluster([], onDisk),
        hasUpstream() ? () => withUpstream(onDisk) : undefined
      ))
    ]
  }
}

const startupMeasurer =
  (name: string) =>
  async (server: Pick<ClusterProcess, 'readyMs' | 'cpuMs'>): Promise<Measurement[]> => [
    { name, unit: 'ms', value: server.readyMs, isCost: true, also: { cpuUs: server.cpuMs() * 1e3 } }
  ]
