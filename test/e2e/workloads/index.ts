// Lists the workload scenarios. To add one, create a file and add a line here, above the last entry.

import { admission } from './admission.js'
import { issuedCertificates } from './certificates.js'
import { persistentVolumeClaims } from './claims.js'
import { dynamicResourceAllocation } from './devices.js'
import { csiVolumes } from './driven-volumes.js'
import { ingressAndLoadBalancers } from './entrances.js'
import { aggregatedApi } from './extension.js'
import { gatedFeatures } from './features.js'
import { ephemeralStorage } from './full-disks.js'
import { encryptionAndAudit } from './guarding.js'
import { hostIsolation } from './host-ports.js'
import { clusterDns } from './names.js'
import { scheduling } from './places.js'
import { devicePlugin } from './plugged-devices.js'
import { networkPolicies } from './policies.js'
import { serviceCidrs } from './ranges.js'
import { podResize } from './resizing.js'
import { autoscaling } from './scaling.js'
import { prometheusScraping } from './scraping.js'
import { configMapVolume } from './settings.js'
import type { WorkloadScenario } from './topic.js'
import { workloadControllers } from './upkeep.js'
import { podAccess } from './way-in.js'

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
