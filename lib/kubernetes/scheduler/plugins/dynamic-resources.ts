// DynamicResources: a pod goes where devices are that its ResourceClaims have, or can get.

import { type Plugin, rejection } from '../framework/plugin.js'

const filterTimeoutSeconds = 10 // Upstream's; here steps are counted instead.

export const dynamicResources: Plugin = {
  name: 'DynamicResources',
  holds: ({ pod }, { devices }) => typeof devices.madeFor(pod) === 'string',
  filter: ({ pod }, { devices }) => {
    if (pod.spec.resourceClaims === undefined || pod.spec.resourceClaims.length === 0) return undefined
    const claims = devices.claimsOf(pod)
    if (typeof claims === 'string') return { rejected: rejection(claims, false) }
    if (claims.length === 0) return undefined
    return {
      filter: ({ facts }) => {
        const choice = devices.choose(claims, facts)
        return typeof choice === 'string' ? rejection(choice, false) : undefined
      }
    }
  },
  helpedBy: ({ type }) => type === 'devicesUpdated' || type === 'nodeAdded' || type === 'nodeUpdated',
  configured: args => {
    args.fixed('filterTimeout', [`${filterTimeoutSeconds}s`], 'cannot be changed here')
    return dynamicResources
  }
}
