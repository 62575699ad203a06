// The routes for the kubelet's configuration, its probe metrics and container checkpoints. Checkpoints are not
// supported, and fail with an error in upstream's format.

import { formatFamilies, prometheusContentType } from '../../../runtime/std/index.js'
import { containersOf } from '../container-state-snapshot.js'
import { pressureTransitionMs } from '../eviction/node-pressure.js'
import { evictionHard } from '../eviction/thresholds.js'
import { leaseDurationSeconds } from '../node/build-node-status-and-lease.js'
import { nodeIntervalsDefault } from '../node/registration-and-heartbeat.js'
import { findPod } from './exec-attach.js'
import { kubeletPort } from './listener.js'
import { errorResponse, type KubeletRoute } from './route-interface.js'

const formatDuration = (ms: number): string => (ms < 60_000 ? `${ms / 1000}s` : `${ms / 60_000}m0s`)

/** Serves a KubeletConfiguration with only the fields that apply to kabuki. */
export const configz: KubeletRoute = {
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
      nodeStatusUpdateFrequency: formatDuration(nodeIntervalsDefault.statusCheckMs),
      nodeStatusReportFrequency: formatDuration(nodeIntervalsDefault.statusReportMs),
      nodeLeaseDurationSeconds: leaseDurationSeconds,
      evictionHard,
      evictionPressureTransitionPeriod: formatDuration(pressureTransitionMs),
      enableControllerAttachDetach: true,
      localStorageCapacityIsolation: true,
      configMapAndSecretChangeDetectionStrategy: 'Watch',
      enableSystemLogHandler: true
    }
    return { status: 200, type: 'application/json', body: JSON.stringify({ kubeletconfig }) }
  }
}

export const probeMetrics: KubeletRoute = {
  name: 'metrics/probes',
  methods: ['GET'],
  serve: ({ workers }) => ({
    status: 200,
    type: prometheusContentType,
    body: formatFamilies(workers.probeMetrics.families())
  })
}

/** Checkpointing is not supported, so this route fails for every container. */
export const checkpoint: KubeletRoute = {
  name: 'checkpoint',
  methods: ['POST'],
  serve(deps, { rest }) {
    const [namespace, pod, container] = rest
    const worker = findPod(deps, rest.slice(0, 2))
    if ('status' in worker) return worker
    if (!containersOf(worker.pod).some(({ name }) => name === container))
      return errorResponse(404, `container ${container} does not exist`)
    return errorResponse(
      500,
      `checkpointing of ${namespace}/${pod}/${container} failed (kabuki's containers are not host processes)`
    )
  }
}
