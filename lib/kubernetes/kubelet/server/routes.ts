// Lists all routes of the kubelet's HTTPS server.

import { checkpoint, configz, probeMetrics } from './config-metrics-checkpoint-routes.js'
import { attach, exec } from './exec-attach.js'
import { logs } from './node-logs.js'
import { containerLogs, pods, runningPods } from './pod-routes.js'
import { portForward } from './port-forward.js'
import type { KubeletRoute } from './route-interface.js'
import { cadvisorMetrics, kubeletMetrics, resourceMetrics, summary } from './usage-routes.js'

const healthz: KubeletRoute = { name: 'healthz', methods: ['GET'], serve: () => ({ status: 200, body: 'ok' }) }

export const routes: readonly KubeletRoute[] = [
  attach,
  cadvisorMetrics,
  checkpoint,
  configz,
  containerLogs,
  exec,
  healthz,
  logs,
  kubeletMetrics,
  pods,
  portForward,
  probeMetrics,
  resourceMetrics,
  runningPods,
  summary
]
