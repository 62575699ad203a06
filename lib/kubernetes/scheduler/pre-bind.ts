// The PreBind step writes a pod's volume and device bindings before the pod itself is bound.

import type { Flow } from '../../runtime/actor/index.js'
import type { BindDecision } from './decision.js'
import { type Binder, bindDevices } from './dra/device-binder.js'
import { bindVolumes } from './volumes/volume-binder.js'

/** Returns upstream's error message if the pod cannot be bound. */
export function* preBind(binder: Binder, { pod, nodeName, volumes, devices }: BindDecision): Flow<string | undefined> {
  const { ctx, client, cluster } = binder
  const failed = (plugin: string, fault: string): string => `running PreBind plugin "${plugin}": ${fault}`
  const ofVolumes = volumes === undefined ? undefined : yield* bindVolumes(client, cluster.storage, volumes, nodeName, () => ctx.nowMs)
  if (ofVolumes !== undefined) return failed('VolumeBinding', ofVolumes)
  const ofDevices = devices === undefined ? undefined : yield* bindDevices(binder, devices, pod.pod, nodeName)
  return ofDevices === undefined ? undefined : failed('DynamicResources', ofDevices)
}
