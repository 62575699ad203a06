// The DynamicResources plugin accepts nodes on which the pod's ResourceClaims have devices or can be allocated. If a
// request lists alternatives, it prefers nodes that can satisfy an earlier one.

import type { DeviceChoice } from '../dra/device-cache.js'
import type { NodeInfo } from '../framework/node-info.js'
import { normalizeByMax, type Plugin, PluginError, rejection } from '../framework/plugin.js'

// This is upstream's default. Our allocator limits the number of steps instead of the time.
const filterTimeoutSeconds = 10
const alternativesMax = 8

export const dynamicResources: Plugin = {
  name: 'DynamicResources',
  holds: ({ pod }, { devices }) => typeof devices.madeFor(pod) === 'string',
  filter: (pod, { devices }) => {
    if (!pod.pod.spec.resourceClaims?.length && devices.classesFor(pod).length === 0) return undefined
    const claims = devices.claimsOf(pod.pod)
    if (typeof claims === 'string') return { rejected: rejection(claims, false) }
    const leftoverClaim = devices.leftOver(pod)
    return {
      filter: ({ facts }) => {
        const choice =
          leftoverClaim === undefined ? devices.choose(pod, claims, facts) : 'cannot schedule extended resource claim'
        return typeof choice === 'string' ? rejection(choice, false) : undefined
      }
    }
  },
  weight: 2,
  scoreGate: 'DRAPrioritizedListScoring',
  score: (pod, { devices, gates }) => {
    if (pod.pod.spec.resourceClaims === undefined || !gates.has('DRAPrioritizedListScoring')) return undefined
    const claims = devices.claimsOf(pod.pod)
    if (
      typeof claims === 'string' ||
      !claims.some(({ spec }) => spec.devices?.requests?.some(entry => entry.firstAvailable))
    )
      return undefined
    const score = ({ facts }: NodeInfo): number => {
      try {
        return scoreChoice(devices.choose(pod, claims, facts))
      } catch (error) {
        // The devices changed while the extenders were being called. The filter will report the error.
        if (error instanceof PluginError) return 0
        throw error
      }
    }
    return { score, normalize: scores => normalizeByMax(scores, false) }
  },
  helpedBy: ({ type }) => type === 'devicesUpdated' || type === 'nodeAdded' || type === 'nodeUpdated',
  configured: (args, gates) => {
    args.fixed('filterTimeout', [`${filterTimeoutSeconds}s`], 'cannot be changed here')
    const bindingTimeoutMs = gates.has('DRADeviceBindingConditions') ? args.duration('bindingTimeout') : undefined
    if (bindingTimeoutMs === undefined) return dynamicResources
    if (bindingTimeoutMs < 1000) args.fault('bindingTimeout', 'must be at least 1 second')
    return { ...dynamicResources, bindingTimeoutMs }
  }
}

function scoreChoice(choice: DeviceChoice | string): number {
  let points = 0
  for (const { claim, allocation = claim.status?.allocation } of typeof choice === 'string' ? [] : choice.claims) {
    for (const { name, firstAvailable = [] } of claim.spec.devices?.requests ?? []) {
      const index = firstAvailable.findIndex(entry =>
        allocation?.devices?.results?.some(({ request }) => request === `${name}/${entry.name}`)
      )
      if (index >= 0) points += alternativesMax - index
    }
  }
  return points
}
