// The PreBind step writes a pod's volume and device bindings before the pod itself is bound.

import type { Flow } from '../../runtime/actor/index.js'
import { type BinderContext, bindDevices } from './dra/device-binder.js'
import type { BindDecision } from './scheduling-attempt-result.js'
import { bindVolumes } from './volumes/volume-binder.js'

/** Returns upstream's error message if the pod cannot be bound. */
export function* preBind(
  binder: BinderContext,
  { pod, nodeName, volumes, devices }: BindDecision
): Flow<string | undefined> {
  const { ctx, client, cluster } = binder
  const formatError = (plugin: string, error: string): string => `running PreBind plugin "${plugin}": ${error}`
  const volumeError =
    volumes === undefined ? undefined : yield* bindVolumes(client, cluster.storage, volumes, nodeName, () => ctx.nowMs)
  if (volumeError !== undefined) return formatError('VolumeBinding', volumeError)
  const deviceError = devices === undefined ? undefined : yield* bindDevices(binder, devices, pod.pod, nodeName)
  return deviceError === undefined ? undefined : formatError('DynamicResources', deviceError)
}
