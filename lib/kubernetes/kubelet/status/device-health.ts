// Fills in `allocatedResourcesStatus` of containers from the health that device plugins and DRA drivers report.
// Simulated devices have no health status.

import { resolvePodClaim } from '../../devices/index.js'
import type { ContainerStatus, Pod, PodStatus } from '../../kinds/index.js'
import type { NodeHost } from '../pod-worker-dependencies.js'

export function withDeviceHealth(
  { gates, draDrivers, devicePlugins }: NodeHost,
  pod: Pod,
  status: PodStatus
): PodStatus {
  if (!draDrivers || !devicePlugins || !status.containerStatuses || !gates.has('ResourceHealthStatus')) return status
  const containerStatuses = status.containerStatuses.map((container): ContainerStatus => {
    const statuses: NonNullable<ContainerStatus['allocatedResourcesStatus']> = devicePlugins
      .allocationsOf(pod, container.name)
      .map(({ resource, devices }) => ({
        name: resource,
        resources: devices.map(id => ({
          resourceID: id,
          health: devicePlugins.isHealthy(resource, id) ? 'Healthy' : 'Unhealthy'
        }))
      }))
    for (const { name, request } of pod.spec.containers.find(candidate => candidate.name === container.name)?.resources
      ?.claims ?? []) {
      const claimRef = resolvePodClaim(
        pod,
        pod.spec.resourceClaims?.find(candidate => candidate.name === name) ?? { name }
      )
      const devices =
        'error' in claimRef ? [] : draDrivers.devicesOf(pod.metadata.namespace ?? '', claimRef.name ?? '', request)
      const byId = devices.map(({ driver, device: { cdiDeviceIds, poolName, deviceName } }) => {
        const resourceID = cdiDeviceIds[0] ?? `${driver}/${poolName}/${deviceName}`
        return [resourceID, { resourceID, ...draDrivers.health.healthOf(driver, poolName, deviceName) }] as const
      })
      if (byId.length > 0)
        statuses.push({ name: `claim:${name}${request ? `/${request}` : ''}`, resources: [...new Map(byId).values()] })
    }
    // A terminated pod has released its devices, so its status keeps their last known health.
    const last = pod.status?.containerStatuses?.find(
      candidate => candidate.name === container.name
    )?.allocatedResourcesStatus
    const allocatedResourcesStatus = statuses.length > 0 ? statuses : last
    return allocatedResourcesStatus === undefined ? container : { ...container, allocatedResourcesStatus }
  })
  return { ...status, containerStatuses }
}
