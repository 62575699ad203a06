// Lists the experiments under faults.

import type { Experiment } from '../experiment.js'
import { apiServerExperiments } from './api-server.js'
import { kubeProxyExperiments } from './kube-proxy.js'
import { kubeletExperiments } from './kubelet.js'
import { leaderExperiments } from './leaders.js'
import { nodeReportExperiments } from './node-reports.js'
import { outageExperiments } from './outages.js'
import { storeExperiments } from './store.js'
import { stuckObjectExperiments } from './stuck-objects.js'
import { webhookExperiments } from './webhooks.js'
import { zoneExperiments } from './zones.js'

export const experiments: readonly Experiment[] = [
  ...kubeletExperiments,
  ...stuckObjectExperiments,
  ...outageExperiments,
  ...zoneExperiments,
  ...nodeReportExperiments,
  ...webhookExperiments,
  ...apiServerExperiments,
  ...storeExperiments,
  ...leaderExperiments,
  ...kubeProxyExperiments
]
