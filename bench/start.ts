// The `start` benchmark measures the time from launching `kabuki up` until the API is serving and every node is Ready.

import { type ClusterProcess, commandOf, warmUp, withCluster } from './cluster-process.js'
import { type Figure, inRounds, type Scenario } from './scenario.js'
import { hasUpstream, withUpstream } from './upstream.js'

const rounds = { ephemeral: 10, beside: 5 }

export const start: Scenario = {
  name: 'start',
  what: 'kabuki up: 3 stores, 1 apiserver, scheduler, controllers, 3 nodes Ready; peer: kube-apiserver with one etcd, until /readyz, and for --ephemeral the checkout of --against',
  marks: [
    { figure: 'start to ready, --ephemeral', at: 'most', value: 1000 },
    { figure: 'start to ready', at: 'least', value: 6, of: 'ratio' }
  ],
  async run({ against }) {
    await warmUp()
    const [ephemeral, onDisk] = [started('start to ready, --ephemeral'), started('start to ready')]
    const theirs = against === undefined ? undefined : () => withCluster(['--ephemeral'], ephemeral, commandOf(against))
    return [
      ...(await inRounds(rounds.ephemeral, () => withCluster(['--ephemeral'], ephemeral), theirs)),
      ...(await inRounds(rounds.beside, () => withCluster([], onDisk), hasUpstream() ? () => withUpstream(onDisk) : undefined))
    ]
  }
}

const started =
  (name: string) =>
  async (server: Pick<ClusterProcess, 'readyMs' | 'cpuMs'>): Promise<Figure[]> => [
    { name, unit: 'ms', value: server.readyMs, isCost: true, also: { cpuUs: server.cpuMs() * 1e3 } }
  ]
