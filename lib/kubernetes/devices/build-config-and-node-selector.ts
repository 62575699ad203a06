// Builds the device configuration and the node selector of an allocation result.

import type { DeviceAllocation, DeviceClass, ResourceClaim } from '../kinds/index.js'
import type { DeviceAssignment, RequestAlternative } from './allocator.js'

type Configuration = NonNullable<NonNullable<DeviceAllocation['devices']>['config']>[number]
type NodeSelector = NonNullable<DeviceAllocation['nodeSelector']>

/**
 * Returns the configuration from each device class, once for all requests of that class, followed by the configuration
 * from the claim.
 */
export function configurationOf(
  { spec }: ResourceClaim,
  assignments: readonly DeviceAssignment[],
  isCompact: boolean
): Configuration[] {
  const alternatives = [...new Set(assignments.map(assignment => assignment.alternative))]
  const byClass = new Map<DeviceClass, string[]>()
  for (const alternative of alternatives) byClass.getOrInsert(alternative.class, []).push(alternative.name)
  const classConfigs = [...byClass].flatMap(([{ spec: classSpec }, requests]) =>
    (classSpec.config ?? []).map(config => ({ ...config, requests, source: 'FromClass' }))
  )
  const appliesTo = (requests: readonly string[], { name }: RequestAlternative): boolean =>
    requests.includes(name) || requests.includes(parentRequestName(name))
  const claimConfigs = (spec.devices?.config ?? []).flatMap(config => {
    const { requests = [] } = config
    const times =
      requests.length === 0 ? 1 : alternatives.filter(alternative => appliesTo(requests, alternative)).length
    return Array.from({ length: isCompact ? Math.min(1, times) : times }, () => ({ ...config, source: 'FromClaim' }))
  })
  return [...classConfigs, ...claimConfigs].map(config => {
    const { requests = [], ...forAll } = config
    return isCompact && alternatives.every(alternative => appliesTo(requests, alternative)) ? forAll : config
  })
}

const parentRequestName = (name: string): string => name.split('/')[0] as string

/** Returns a selector for the nodes that can access the devices, or undefined if all nodes can. */
export function nodeSelectorOf(assignments: readonly DeviceAssignment[], chosenNode = ''): NodeSelector | undefined {
  const placements = assignments.map(({ poolDevice: { slice, device } }) =>
    slice.spec.perDeviceNodeSelection === true ? device : slice.spec
  )
  const isBound = assignments.some(({ poolDevice }) => poolDevice.device.bindsToNode === true)
  const nodeName = isBound ? chosenNode : placements.find(placement => placement.nodeName !== undefined)?.nodeName
  if (nodeName !== undefined) {
    return { nodeSelectorTerms: [{ matchFields: [{ key: 'metadata.name', operator: 'In', values: [nodeName] }] }] }
  }
  const terms = placements.flatMap(({ nodeSelector }) => nodeSelector?.nodeSelectorTerms ?? [])
  const unique = <T>(requirements: readonly T[]): T[] => [
    ...new Map(requirements.map(requirement => [JSON.stringify(requirement), requirement])).values()
  ]
  const matchFields = unique(terms.flatMap(term => term.matchFields ?? []))
  const matchExpressions = unique(terms.flatMap(term => term.matchExpressions ?? []))
  if (matchFields.length + matchExpressions.length === 0) return undefined
  return {
    nodeSelectorTerms: [
      { ...(matchExpressions.length > 0 && { matchExpressions }), ...(matchFields.length > 0 && { matchFields }) }
    ]
  }
}
