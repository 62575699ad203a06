// The `definitions` benchmark measures the time and memory needed to install all CRDs of a cloud provider, which are
// hundreds of definitions of a megabyte each.

import { setTimeout as sleep } from 'node:timers/promises'
import { withCluster } from './cluster-process.js'
import { credentialsOf, HttpLoad } from './http-load.js'
import { crdGroup, crdName, generateCrd } from './large-crd.js'
import { residentBytes } from './process-usage.js'
import type { Scenario } from './scenario.js'

const count = 200
const inFlight = 8
const timeoutMs = 300_000
const settleMs = 20_000
const path = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions'

export const definitions: Scenario = {
  name: 'definitions',
  description: `${count} CustomResourceDefinitions of 1 MB, ${inFlight} at a time, until the last kind is served; memory ${settleMs / 1000} s later`,
  targets: [
    { measurement: 'install', at: 'most', value: 10 },
    { measurement: 'memory', at: 'most', value: 150 }
  ],
  run: () =>
    withCluster(['--ephemeral'], async cluster => {
      const bodies = Array.from({ length: count }, (_, n) => JSON.stringify(generateCrd(n)))
      const load = new HttpLoad(credentialsOf(cluster.kubeconfig))
      await sleep(settleMs)
      const before = residentBytes(cluster.pid)
      const [cpuMs, startMs] = [cluster.cpuMs(), performance.now()]
      const { failed } = await load.runRequests(inFlight, timeoutMs, n => load.request('POST', path, bodies[n]), count)
      const listKind = (n: number): Promise<{ readonly status: number }> =>
        load.request('GET', `/apis/${crdGroup}/v1beta1/${crdName(n).split('.', 1)[0]}`)
      while ((await listKind(count - 1)).status !== 200) await sleep(10)
      const [tookMs, usedMs] = [performance.now() - startMs, cluster.cpuMs() - cpuMs]
      const bytesAfterInstall = residentBytes(cluster.pid)
      await sleep(settleMs)
      load.close()
      return [
        { name: 'install', unit: 's', value: tookMs / 1e3, also: { cpuS: usedMs / 1e3, failed } },
        {
          name: 'memory',
          unit: 'MB more',
          value: (residentBytes(cluster.pid) - before) / 1e6,
          also: { atOnceMB: (bytesAfterInstall - before) / 1e6 }
        }
      ]
    })
}
