// Lists the workload scenarios. To add one, create a file and add a line here, above the last entry.

import { admission } from './admission.js'
import { issuedCertificates } from './certificates.js'
import { keptClaims } from './claims.js'
import { devicesForPods } from './devices.js'
import { drivenVolumes } from './driven-volumes.js'
import { entrances } from './entrances.js'
import { extension } from './extension.js'
import { gatedFeatures } from './features.js'
import { fullDisks } from './full-disks.js'
import { guarding } from './guarding.js'
import { hostPorts } from './host-ports.js'
import { clusterNames } from './names.js'
import { placesForPods } from './places.js'
import { pluggedDevices } from './plugged-devices.js'
import { networkPolicies } from './policies.js'
import { moreAddresses } from './ranges.js'
import { resizedPods } from './resizing.js'
import { scaling } from './scaling.js'
import { scraping } from './scraping.js'
import { mountedSettings } from './settings.js'
import type { Topic } from './topic.js'
import { upkeep } from './upkeep.js'
import { wayIn } from './way-in.js'

// The slowest scenarios come first, because starting them late would lengthen the whole run.
// biome-ignore format: a line each, so that branches merge.
export const topics: readonly Topic[] = [
  placesForPods,
  keptClaims,
  upkeep,
  issuedCertificates,
  admission,
  moreAddresses,
  resizedPods,
  fullDisks,
  clusterNames,
  extension,
  entrances,
  networkPolicies,
  hostPorts,
  scaling,
  mountedSettings,
  scraping,
  guarding,
  devicesForPods,
  gatedFeatures,
  drivenVolumes,
  pluggedDevices,
  wayIn
]
