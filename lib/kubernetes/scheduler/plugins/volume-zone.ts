// The VolumeZone plugin restricts a pod to the zones and regions that its volumes are labelled with. Nodes without zone
// and region labels always pass.

import { getOwn } from '../../../runtime/std/index.js'
import type { PersistentVolume } from '../../kinds/index.js'
import { type Plugin, rejection } from '../framework/plugin.js'
import type { Labels } from '../framework/pod-info.js'
import { isRelevantStorageEvent } from './volume-binding.js'

const zoneMismatch = rejection('node(s) had no available volume zone', false)
/** Each label is paired with its deprecated name. */
const topologyLabels = [
  ['topology.kubernetes.io/zone', 'failure-domain.beta.kubernetes.io/zone'],
  ['topology.kubernetes.io/region', 'failure-domain.beta.kubernetes.io/region']
] as const

const topologyValueOf = (
  labels: Labels | undefined,
  [name, deprecatedName]: (typeof topologyLabels)[number]
): string | undefined => getOwn(labels, name) ?? getOwn(labels, deprecatedName)

export const volumeZone: Plugin = {
  name: 'VolumeZone',
  filter: ({ claims }, { storage }) => {
    const volumes = claims.map(key => storage.volumes.get(storage.claims.get(key)?.spec.volumeName ?? ''))
    const zonalVolumes = volumes.filter(volume =>
      topologyLabels.some(label => topologyValueOf(volume?.metadata.labels, label) !== undefined)
    )
    if (zonalVolumes.length === 0) return undefined
    return {
      filter: ({ facts }) =>
        zonalVolumes.every(volume => matchesNodeTopology(volume, facts.labels)) ? undefined : zoneMismatch
    }
  },
  helpedBy: (event, { claims }) =>
    isRelevantStorageEvent(event, claims) || event.type === 'nodeAdded' || event.type === 'nodeUpdated'
}

function matchesNodeTopology(volume: PersistentVolume | undefined, node: Labels): boolean {
  if (topologyLabels.every(label => topologyValueOf(node, label) === undefined)) return true
  return topologyLabels.every(label => {
    const volumeValue = topologyValueOf(volume?.metadata.labels, label)
    // The label of a multi-zone volume separates the zones with two underscores.
    return volumeValue === undefined || volumeValue.split('__').includes(topologyValueOf(node, label) ?? '')
  })
}
