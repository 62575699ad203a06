// VolumeBinding: a pod goes where its volumes are, or can be found or made.

import { type ClusterEvent, type Plugin, rejection } from '../framework/plugin.js'
import { bindTimeoutMs } from '../volumes/volume-binder.js'

export const volumeBinding: Plugin = {
  name: 'VolumeBinding',
  filter: ({ pod, claims }, { storage }) => {
    if (claims.length === 0) return undefined
    const found = storage.claimsOf(pod)
    if (typeof found === 'string') return { rejected: rejection(found, false) }
    return {
      filter: ({ facts }) => {
        const choice = storage.choose(found, facts)
        return typeof choice === 'string' ? rejection(choice, false) : undefined
      }
    }
  },
  helpedBy: (event, { claims }) => isAboutStorage(event, claims) || event.type === 'nodeAdded' || event.type === 'nodeUpdated',
  configured: args => {
    args.fixed('bindTimeoutSeconds', [bindTimeoutMs / 1000], 'cannot be changed here')
    return volumeBinding
  }
}

/** Volumes and classes may help any pod that has claims; a claim only those whose it is. */
export const isAboutStorage = (event: ClusterEvent, claims: readonly string[]): boolean =>
  event.type === 'storageUpdated' && (event.claim === undefined || claims.includes(event.claim))
