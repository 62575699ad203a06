// Validates the fields of a pod's status that report the claim for its extended resources and the health of its containers' devices.

import { getOwn } from '../../../runtime/std/index.js'
import { byteLength, dns1123LabelFaults, dns1123SubdomainFaults } from '../../object/index.js'
import type { Faults } from '../faults.js'
import type { Container, Pod } from './pod-spec.js'
import type { ContainerStatus, PodStatus } from './pod-status.js'

const messageBytesMax = 1024

export function checkDeviceStatuses(faults: Faults, pod: Pod): void {
  const { status = {} } = pod
  faults.within('extendedResourceClaimStatus', status.extendedResourceClaimStatus, checkExtendedClaim, pod)
  faults.each('containerStatuses', status.containerStatuses, (_faults, one) => checkHealth(faults, one, pod, pod.spec.containers))
  faults.each('initContainerStatuses', status.initContainerStatuses, (_faults, one) =>
    checkHealth(faults, one, pod, pod.spec.initContainers)
  )
  faults.each('ephemeralContainerStatuses', status.ephemeralContainerStatuses, (_faults, { allocatedResourcesStatus }) => {
    if (allocatedResourcesStatus?.length) faults.forbidden('allocatedResourcesStatus', 'must not be specified in container status')
  })
}

const containerNamed = ({ spec }: Pod, name: string): Container | undefined =>
  [...spec.containers, ...(spec.initContainers ?? [])].find(one => one.name === name)

function checkExtendedClaim(faults: Faults, claim: NonNullable<PodStatus['extendedResourceClaimStatus']>, pod: Pod): void {
  const { requestMappings: mappings = [] } = claim
  if (mappings.length === 0) faults.required('requestMappings', 'at least one request mapping is required')
  const entry = (path: string): string => `an entry in spec.initContainers.${path} or spec.containers.${path}`
  mappings.forEach(({ containerName = '', resourceName = '', requestName = '' }, index) => {
    const at = `requestMappings[${index}]`
    const container = containerNamed(pod, containerName)
    if (container === undefined) faults.invalid(`${at}.containerName`, containerName, `must match the name of ${entry('name')}`)
    else if (getOwn(container.resources?.requests, resourceName) === undefined)
      faults.invalid(`${at}.resourceName`, resourceName, `must match the extended resource name of ${entry('resources.requests')}`)
    faults.match('requestName', requestName, dns1123LabelFaults)
    if (!faults.isRepeated(mappings, index, one => `${one.containerName} ${one.resourceName} ${one.requestName}`)) return
    for (const [name, value] of Object.entries({ containerName, resourceName, requestName })) faults.duplicate(`${at}.${name}`, value)
  })
  faults.matchNeeded('resourceClaimName', claim.resourceClaimName, dns1123SubdomainFaults)
}

function checkHealth(faults: Faults, status: ContainerStatus, pod: Pod, containers: readonly Container[] = []): void {
  if (status.allocatedResourcesStatus === undefined) return
  const container = containers.find(({ name }) => name === status.name)
  faults.each('allocatedResourcesStatus', status.allocatedResourcesStatus, (_faults, { name = '', resources = [] }) => {
    const wanted = container && unmatched(faults, name, container, pod)
    if (wanted !== undefined) faults.invalid('name', name, `must match one of the container's resource ${wanted}`)
    faults.each('resources', resources, (_inner, { health = '', message, resourceID = '' }, _none, index) => {
      faults.oneOfGiven('health', health, ['Healthy', 'Unhealthy', 'Unknown'])
      if (message === '') faults.required('message', 'must be non-empty if specified')
      if (byteLength(message ?? '') > messageBytesMax) faults.tooLong('message', messageBytesMax)
      if (faults.isRepeated(resources, index, one => one.resourceID)) faults.duplicate('resourceID', resourceID)
    })
  })
}

/**
 * Returns undefined if the name matches a resource request or claim of the container. Otherwise it describes what the
 * name must match.
 */
function unmatched({ gates }: Faults, name: string, container: Container, { status }: Pod): string | undefined {
  const { requests, claims = [] } = container.resources ?? {}
  if (!name.startsWith('claim:')) return getOwn(requests, name) === undefined ? 'requests' : undefined
  if (claims.some(claim => name === `claim:${claim.name}${claim.request ? `/${claim.request}` : ''}`)) return undefined
  if (!gates.has('DRAExtendedResourceHealth'))
    return "claims in a format 'claim:<claimName>/<request>' or 'claim:<claimName>' if request is empty"
  const { requestMappings = [], resourceClaimName } = status?.extendedResourceClaimStatus ?? {}
  if (requestMappings.some(one => one.containerName === container.name && name === `claim:${resourceClaimName}/${one.requestName}`))
    return undefined
  return "claims as 'claim:<claimName>/<requestName>' when container.resources.claims[*].request is set or 'claim:<claimName>' when it is empty"
}
