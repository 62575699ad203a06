// Validates the fields of a pod's status that report the claim for its extended resources and the health of its
// containers' devices.

import { getOwn } from '../../../runtime/std/index.js'
import { byteLength, dns1123LabelErrors, dns1123SubdomainErrors } from '../../object/index.js'
import type { FieldValidator } from '../field-validator.js'
import type { Container, Pod } from './pod-spec-interfaces.js'
import type { ContainerStatus, PodStatus } from './pod-status-interfaces.js'

const messageBytesMax = 1024

export function checkDeviceStatuses(validator: FieldValidator, pod: Pod): void {
  const { status = {} } = pod
  validator.within('extendedResourceClaimStatus', status.extendedResourceClaimStatus, checkExtendedClaim, pod)
  validator.each('containerStatuses', status.containerStatuses, (_validator, item) =>
    checkHealth(validator, item, pod, pod.spec.containers)
  )
  validator.each('initContainerStatuses', status.initContainerStatuses, (_validator, item) =>
    checkHealth(validator, item, pod, pod.spec.initContainers)
  )
  validator.each(
    'ephemeralContainerStatuses',
    status.ephemeralContainerStatuses,
    (_validator, { allocatedResourcesStatus }) => {
      if (allocatedResourcesStatus?.length)
        validator.forbidden('allocatedResourcesStatus', 'must not be specified in container status')
    }
  )
}

const findContainer = ({ spec }: Pod, name: string): Container | undefined =>
  [...spec.containers, ...(spec.initContainers ?? [])].find(item => item.name === name)

function checkExtendedClaim(
  validator: FieldValidator,
  claim: NonNullable<PodStatus['extendedResourceClaimStatus']>,
  pod: Pod
): void {
  const { requestMappings: mappings = [] } = claim
  if (mappings.length === 0) validator.required('requestMappings', 'at least one request mapping is required')
  const describeEntry = (path: string): string => `an entry in spec.initContainers.${path} or spec.containers.${path}`
  mappings.forEach(({ containerName = '', resourceName = '', requestName = '' }, index) => {
    const mappingPath = `requestMappings[${index}]`
    const container = findContainer(pod, containerName)
    if (container === undefined)
      validator.invalid(
        `${mappingPath}.containerName`,
        containerName,
        `must match the name of ${describeEntry('name')}`
      )
    else if (getOwn(container.resources?.requests, resourceName) === undefined)
      validator.invalid(
        `${mappingPath}.resourceName`,
        resourceName,
        `must match the extended resource name of ${describeEntry('resources.requests')}`
      )
    validator.match('requestName', requestName, dns1123LabelErrors)
    if (
      !validator.isRepeated(mappings, index, item => `${item.containerName} ${item.resourceName} ${item.requestName}`)
    )
      return
    for (const [name, value] of Object.entries({ containerName, resourceName, requestName }))
      validator.duplicate(`${mappingPath}.${name}`, value)
  })
  validator.matchRequired('resourceClaimName', claim.resourceClaimName, dns1123SubdomainErrors)
}

function checkHealth(
  validator: FieldValidator,
  status: ContainerStatus,
  pod: Pod,
  containers: readonly Container[] = []
): void {
  if (status.allocatedResourcesStatus === undefined) return
  const container = containers.find(({ name }) => name === status.name)
  validator.each(
    'allocatedResourcesStatus',
    status.allocatedResourcesStatus,
    (_validator, { name = '', resources = [] }) => {
      const expected = container && describeExpectedName(validator, name, container, pod)
      if (expected !== undefined)
        validator.invalid('name', name, `must match one of the container's resource ${expected}`)
      validator.each('resources', resources, (_inner, { health = '', message, resourceID = '' }, _context, index) => {
        validator.oneOfIfSet('health', health, ['Healthy', 'Unhealthy', 'Unknown'])
        if (message === '') validator.required('message', 'must be non-empty if specified')
        if (byteLength(message ?? '') > messageBytesMax) validator.tooLong('message', messageBytesMax)
        if (validator.isRepeated(resources, index, item => item.resourceID))
          validator.duplicate('resourceID', resourceID)
      })
    }
  )
}

/**
 * Returns undefined if the name matches a resource request or claim of the container. Otherwise it describes what the
 * name must match.
 */
function describeExpectedName(
  { gates }: FieldValidator,
  name: string,
  container: Container,
  { status }: Pod
): string | undefined {
  const { requests, claims = [] } = container.resources ?? {}
  if (!name.startsWith('claim:')) return getOwn(requests, name) === undefined ? 'requests' : undefined
  if (claims.some(claim => name === `claim:${claim.name}${claim.request ? `/${claim.request}` : ''}`)) return undefined
  if (!gates.has('DRAExtendedResourceHealth'))
    return "claims in a format 'claim:<claimName>/<request>' or 'claim:<claimName>' if request is empty"
  const { requestMappings = [], resourceClaimName } = status?.extendedResourceClaimStatus ?? {}
  if (
    requestMappings.some(
      item => item.containerName === container.name && name === `claim:${resourceClaimName}/${item.requestName}`
    )
  )
    return undefined
  return "claims as 'claim:<claimName>/<requestName>' when container.resources.claims[*].request is set or 'claim:<claimName>' when it is empty"
}
