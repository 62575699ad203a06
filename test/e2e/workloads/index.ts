// Lists the workload scenarios. To add one, create a file and add a line here, above the last entry.

import { admission } from './admission.js'
import { aggregatedApi } from './aggregated-api.js'
import { autoscaling } from './autoscaling.js'
import { clusterDns } from './cluster-dns.js'
import { configMapVolume } from './configmap-volume.js'
import { csiVolumes } from './csi-volumes.js'
import { devicePlugin } from './device-plugin.js'
import { dynamicResourceAllocation } from './dynamic-resource-allocation.js'
import { encryptionAndAudit } from './encryption-and-audit.js'
import { ephemeralStorage } from './ephemeral-storage.js'
import { gatedFeatures } from './feature-gates.js'
import { hostIsolation } from './host-isolation.js'
import { ingressAndLoadBalancers } from './ingress-and-load-balancers.js'
import { networkPolicies } from './network-policies.js'
import { persistentVolumeClaims } from './persistent-volume-claims.js'
import { podAccess } from './pod-access.js'
import { podResize } from './pod-resize.js'
import { prometheusScraping } from './prometheus.js'
import type { WorkloadScenario } from './scenario.js'
import { scheduling } from './scheduling.js'
import { serviceCidrs } from './service-cidrs.js'
import { issuedCertificates } from './webhook-certificates.js'
import { workloadControllers } from './workload-controllers.js'

// The slowest scenarios come first, because starting them late would lengthen the whole run.
// biome-ignore format: a line each, so that branches merge.
export const scenarios: readonly WorkloadScenario[] = [
  scheduling,
  persistentVolumeClaims,
  workloadControllers,
  issuedCertificates,
  admission,
  serviceCidrs,
  podResize,
  ephemeralStorage,
  clusterDns,
  aggregatedApi,
  ingressAndLoadBalancers,
  networkPolicies,
  hostIsolation,
  autoscaling,
  configMapVolume,
  prometheusScraping,
  encryptionAndAudit,
  dynamicResourceAllocation,
  gatedFeatures,
  csiVolumes,
  devicePlugin,
  podAccess
]
