// The `api-upstream` benchmark runs fixed loads against a fresh server. If upstream's kube-apiserver and etcd are on
// the PATH, it alternates between kabuki and them. Both sides have the same number of store members.

import { measureLoads } from './api-loads.js'
import { warmUp, withCluster } from './cluster-process.js'
import { threadCpuMs } from './process-usage.js'
import { RealEtcd } from './real-etcd.js'
import { type Measurement, measureInRounds, type Scenario } from './scenario.js'
import { hasUpstream, type UpstreamControlPlane, withUpstream } from './upstream-control-plane.js'

const rounds = 3
const memberCounts = [1, 3]

const withMembers = (name: string, members: number): string => `${name} (${members})`

export const apiUpstream: Scenario = {
  name: 'api-upstream',
  description: `each verb over HTTP/2 and TLS, with (1) or (3) store members; median of ${rounds} fresh servers; peer: kube-apiserver with etcd`,
  targets: memberCounts.map(members => ({
    measurement: withMembers('ConfigMaps: the whole load', members),
    at: 'least',
    value: 3,
    of: 'ratio'
  })),
  async run() {
    await warmUp()
    const measurements: Measurement[] = []
    for (const members of memberCounts) {
      const peer = hasUpstream() ? () => measureUpstream(members) : undefined
      const measured = await measureInRounds(rounds, () => measureKabuki(members), peer)
      measurements.push(...measured.map(item => ({ ...item, name: withMembers(item.name, members) })))
    }
    return measurements
  }
}

const measureKabuki = (members: number): Promise<Measurement[]> =>
  withCluster(['--stores', String(members)], cluster =>
    measureLoads({
      kubeconfig: cluster.kubeconfig,
      cpuMs: () => cluster.cpuMs(),
      cpuMsByComponent: () => ({
        'API server': threadCpuMs(cluster.pid, 'apiserver'),
        store: threadCpuMs(cluster.pid, 'store'),
        "V8's helpers": threadCpuMs(cluster.pid, 'node-V8Worker')
      })
    })
  )

async function measureUpstream(members: number): Promise<Measurement[]> {
  const etcd = (await RealEtcd.start(members)) as RealEtcd
  const measure = (server: UpstreamControlPlane): Promise<Measurement[]> =>
    measureLoads({
      kubeconfig: server.kubeconfig,
      cpuMs: () => server.cpuMs() + etcd.cpuMs(),
      cpuMsByComponent: () => ({ 'API server': server.cpuMs(), store: etcd.cpuMs() })
    })
  try {
    return await withUpstream(measure, etcd.endpoints.map(endpoint => `http://${endpoint}`).join(','))
  } finally {
    await etcd.stop()
  }
}
