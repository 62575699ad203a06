// The VolumeZone plugin restricts a pod to the zones and regions that its volumes are labelled with. Nodes without zone
// and region labels always pass.

import { getOwn } from '../../../runtime/std/index.js'
import type { PersistentVolume } from '../../kinds/index.js'
import { type Plugin, rejection } from '../framework/plugin.js'
import type { Labels } from '../framework/pod-info.js'
import { isAboutStorage } from './volume-binding.js'

const elsewhere = rejection('node(s) had no available volume zone', false)
/** Each label is paired with its deprecated name. */
const places = [
  ['topology.kubernetes.io/zone', 'failure-domain.beta.kubernetes.io/zone'],
  ['topology.kubernetes.io/region', 'failure-domain.beta.kubernetes.io/region']
] as const

const placeOf = (labels: Labels | undefined, [name, old]: (typeof places)[number]): string | undefined =>
  getOwn(labels, name) ?? getOwn(labels, old)

export const volumeZone: Plugin = {
  name: 'VolumeZone',
  filter: ({ claims }, { storage }) => {
    const volumes = claims.map(key => storage.volumes.get(storage.claims.get(key)?.spec.volumeName ?? ''))
    const placed = volumes.filter(volume => places.some(place => placeOf(volume?.metadata.labels, place) !== undefined))
    if (placed.length === 0) return undefined
    return { filter: ({ facts }) => (placed.every(volume => isIn(volume, facts.labels)) ? undefined : elsewhere) }
  },
  helpedBy: (event, { claims }) => isAboutStorage(event, claims) || event.type === 'nodeAdded' || event.type === 'nodeUpdated'
}

function isIn(volume: PersistentVolume | undefined, node: Labels): boolean {
  if (places.every(place => placeOf(node, place) === undefined)) return true
  return places.every(place => {
    const wanted = placeOf(volume?.metadata.labels, place)
    // The label of a multi-zone volume separates the zones with two underscores.
    return wanted === undefined || wanted.split('__').includes(placeOf(node, place) ?? '')
  })
}
