// Builds the environment variables for a container's devices, which come from device plugins or from its pod's
// ResourceClaims. The variables follow kubernetes-sigs/dra-example-driver, for example `GPU_DEVICE_0=gpu-0`.

import type { Flow } from '../../../runtime/actor/index.js'
import { setOwn } from '../../../runtime/std/index.js'
import { containerClaimsOf, isReservedFor, podClaimsOf, resolvePodClaim } from '../../devices/index.js'
import type { Container, Pod, ResourceClaim } from '../../kinds/index.js'
import type { PodHost } from '../pod-worker-dependencies.js'

type DeviceEnvResult =
  { readonly ok: true; readonly env: Record<string, string> } | { readonly ok: false; readonly message: string }

export function* fetchDeviceEnv(host: PodHost, pod: Pod, container: Container): Flow<DeviceEnvResult> {
  const env = host.devicePlugins === undefined ? {} : yield* host.devicePlugins.environment(pod, container)
  if (typeof env === 'string') return { ok: false, message: env }
  for (const { name, request } of containerClaimsOf(pod, container)) {
    const podClaim = podClaimsOf(pod).find(candidate => candidate.name === name)
    const claimRef = podClaim && resolvePodClaim(pod, podClaim)
    if (claimRef === undefined || 'error' in claimRef)
      return { ok: false, message: claimRef?.error ?? `no resource claim ${name}` }
    if (claimRef.name === undefined) continue
    const read = yield* host.podObjects.readClaim(pod, claimRef.name)
    if (!read.ok) return { ok: false, message: `failed to fetch ResourceClaim ${claimRef.name}: ${read.error.message}` }
    const key = `${pod.metadata.namespace}/${claimRef.name}`
    if (!isReservedFor(pod, read.value))
      return {
        ok: false,
        message: `pod ${pod.metadata.name}(${pod.metadata.uid}) is not allowed to use ResourceClaim ${key}`
      }
    const prepared = host.draDrivers && (yield* host.draDrivers.environment(read.value, request))
    if (typeof prepared === 'string') return { ok: false, message: prepared }
    for (const [name, value] of Object.entries(prepared ?? claimDeviceVariables(read.value, request)))
      setOwn(env, name, value)
  }
  return { ok: true, env }
}

/** If `request` is set, only the devices allocated for that request are included. */
export function claimDeviceVariables({ status }: ResourceClaim, request: string | undefined): Record<string, string> {
  const env: Record<string, string> = {}
  for (const { device = '', request: allocatedRequest = '' } of status?.allocation?.devices?.results ?? []) {
    if (request !== undefined && allocatedRequest !== request && !allocatedRequest.startsWith(`${request}/`)) continue
    const [type = '', ...rest] = device
      .toUpperCase()
      .replace(/[^A-Z0-9]/g, '_')
      .split('_')
    env[[type, 'DEVICE', ...rest].join('_')] = device
  }
  return env
}
