// PreBind: what is written before a pod can be bound: its volumes and its devices.

import type { Flow } from '../../runtime/actor/index.js'
import type { ApiClient } from '../client/index.js'
import type { Cluster } from './cache/cluster.js'
import type { BindDecision } from './decision.js'
import { bindDevices } from './dra/device-binder.js'
import { bindVolumes } from './volumes/volume-binder.js'

/** Why the pod cannot be bound, in upstream's words; undefined: it can. */
export function* preBind(
  client: ApiClient,
  { storage, devices }: Cluster,
  { pod, nodeName, volumes, devices: chosen }: BindDecision,
  nowMs: () => number
): Flow<string | undefined> {
  const failed = (plugin: string, fault: string): string => `running PreBind plugin "${plugin}": ${fault}`
  const ofVolumes = volumes === undefined ? undefined : yield* bindVolumes(client, storage, volumes, nodeName, nowMs)
  if (ofVolumes !== undefined) return failed('VolumeBinding', ofVolumes)
  const ofDevices = chosen === undefined ? undefined : yield* bindDevices(client, devices, chosen, pod.pod)
  return ofDevices === undefined ? undefined : failed('DynamicResources', ofDevices)
}
