// Builds the device configuration and the node selector of an allocation result.

import type { DeviceAllocation, DeviceClass, ResourceClaim } from '../kinds/index.js'
import type { Gift, Wanted } from './allocator.js'

type Configuration = NonNullable<NonNullable<DeviceAllocation['devices']>['config']>[number]
type NodeSelector = NonNullable<DeviceAllocation['nodeSelector']>

/**
 * Returns the configuration from each device class, once for all requests of that class, followed by the configuration
 * from the claim.
 */
export function configurationOf({ spec }: ResourceClaim, gifts: readonly Gift[], isCompact: boolean): Configuration[] {
  const wanted = [...new Set(gifts.map(gift => gift.wanted))]
  const byClass = new Map<DeviceClass, string[]>()
  for (const one of wanted) byClass.set(one.class, [...(byClass.get(one.class) ?? []), one.name])
  const ofClasses = [...byClass].flatMap(([{ spec: its }, requests]) =>
    (its.config ?? []).map(config => ({ ...config, requests, source: 'FromClass' }))
  )
  const isAbout = (requests: readonly string[], { name }: Wanted): boolean => requests.includes(name) || requests.includes(baseOf(name))
  const ofClaim = (spec.devices?.config ?? []).flatMap(config => {
    const { requests = [] } = config
    const times = requests.length === 0 ? 1 : wanted.filter(one => isAbout(requests, one)).length
    return Array.from({ length: isCompact ? Math.min(1, times) : times }, () => ({ ...config, source: 'FromClaim' }))
  })
  return [...ofClasses, ...ofClaim].map(config => {
    const { requests = [], ...forAll } = config
    return isCompact && wanted.every(one => isAbout(requests, one)) ? forAll : config
  })
}

const baseOf = (name: string): string => name.split('/')[0] as string

/** Returns a selector for the nodes that can access the devices, or undefined if all nodes can. */
export function selectorOf(gifts: readonly Gift[], chosenNode = ''): NodeSelector | undefined {
  const places = gifts.map(({ from: { slice, device } }) => (slice.spec.perDeviceNodeSelection === true ? device : slice.spec))
  const isBound = gifts.some(({ from }) => from.device.bindsToNode === true)
  const nodeName = isBound ? chosenNode : places.find(place => place.nodeName !== undefined)?.nodeName
  if (nodeName !== undefined) {
    return { nodeSelectorTerms: [{ matchFields: [{ key: 'metadata.name', operator: 'In', values: [nodeName] }] }] }
  }
  const terms = places.flatMap(({ nodeSelector }) => nodeSelector?.nodeSelectorTerms ?? [])
  const unique = <T>(requirements: readonly T[]): T[] => [
    ...new Map(requirements.map(requirement => [JSON.stringify(requirement), requirement])).values()
  ]
  const matchFields = unique(terms.flatMap(term => term.matchFields ?? []))
  const matchExpressions = unique(terms.flatMap(term => term.matchExpressions ?? []))
  if (matchFields.length + matchExpressions.length === 0) return undefined
  return {
    nodeSelectorTerms: [{ ...(matchExpressions.length > 0 && { matchExpressions }), ...(matchFields.length > 0 && { matchFields }) }]
  }
}
