// The routes for the kubelet's configuration, its probe metrics and container checkpoints. Checkpoints are not
// supported, and fail with an error in upstream's format.

import { expositionType, formatFamilies } from '../../../runtime/std/index.js'
import { containersOf } from '../container-view.js'
import { pressureTransitionMs } from '../eviction/node-pressure.js'
import { evictionHard } from '../eviction/thresholds.js'
import { nodePaceDefault } from '../node/agent.js'
import { leaseDurationSeconds } from '../node/status.js'
import { findPod } from './commands.js'
import { kubeletPort } from './listener.js'
import { type Route, refused } from './route.js'

const duration = (ms: number): string => (ms < 60_000 ? `${ms / 1000}s` : `${ms / 60_000}m0s`)

/** Serves a KubeletConfiguration with only the fields that apply to kabuki. */
export const configz: Route = {
  name: 'configz',
  methods: ['GET'],
  serve({ facts }) {
    const kubeletconfig = {
      enableServer: true,
      address: facts.hostIp,
      port: kubeletPort,
      authentication: { webhook: { enabled: true, cacheTTL: '2m0s' }, anonymous: { enabled: false } },
      authorization: { mode: 'Webhook', webhook: { cacheAuthorizedTTL: '5m0s', cacheUnauthorizedTTL: '30s' } },
      registerNode: true,
      podCIDR: facts.podCidrs[0],
      maxPods: Number(facts.capacity.pods),
      clusterDomain: 'cluster.local',
      clusterDNS: [facts.clusterDns],
      nodeStatusUpdateFrequency: duration(nodePaceDefault.statusCheckMs),
      nodeStatusReportFrequency: duration(nodePaceDefault.statusReportMs),
      nodeLeaseDurationSeconds: leaseDurationSeconds,
      evictionHard,
      evictionPressureTransitionPeriod: duration(pressureTransitionMs),
      enableControllerAttachDetach: true,
      localStorageCapacityIsolation: true,
      configMapAndSecretChangeDetectionStrategy: 'Watch',
      enableSystemLogHandler: true
    }
    return { status: 200, type: 'application/json', body: JSON.stringify({ kubeletconfig }) }
  }
}

export const probeMetrics: Route = {
  name: 'metrics/probes',
  methods: ['GET'],
  serve: ({ workers }) => ({ status: 200, type: expositionType, body: formatFamilies(workers.probed.families()) })
}

/** Checkpointing always fails, because a stand-in has no process memory that could be saved. */
export const checkpoint: Route = {
  name: 'checkpoint',
  methods: ['POST'],
  serve(surroundings, { rest }) {
    const [namespace, pod, container] = rest
    const worker = findPod(surroundings, rest.slice(0, 2))
    if ('status' in worker) return worker
    if (!containersOf(worker.pod).some(({ name }) => name === container)) return refused(404, `container ${container} does not exist`)
    return refused(500, `checkpointing of ${namespace}/${pod}/${container} failed (kabuki's containers are not host processes)`)
  }
}
