// Lists the kinds of object that the scheduler watches, and how each updates its cache. To watch another kind, add one entry.

import { type Resource, resources } from '../client/index.js'
import type { Gates } from '../gates/index.js'
import type { Container, Pod } from '../kinds/index.js'
import { type ApiObject, objectKey } from '../object/index.js'
import type { Scheduler } from './scheduler.js'

export interface EventHandler<T extends ApiObject = ApiObject> {
  readonly resource: Resource<T>
  readonly metadataOnly?: true
  /** If set, the kind is watched only after a pod that needs it has appeared, because few pods do. */
  readonly neededBy?: (pod: Pod, gates: Gates) => boolean
  /** Called when an object is added or updated. */
  readonly set: (core: Scheduler, object: T, nowMs: number) => void
  readonly delete: (core: Scheduler, object: T, nowMs: number) => void
}

const handler = <T extends ApiObject>(one: EventHandler<T>): EventHandler => one as unknown as EventHandler

/** Wraps a cache update so that it also requeues the pods that wait for volumes. */
const ofStorage = (change: (core: Scheduler, name: string) => unknown) => (core: Scheduler, object: ApiObject, nowMs: number) => {
  change(core, object.metadata.name ?? '')
  core.happened({ type: 'storageUpdated' }, nowMs)
}

const ofDevices =
  <T>(change: (core: Scheduler, object: T) => unknown) =>
  (core: Scheduler, object: T, nowMs: number) => {
    change(core, object)
    core.happened({ type: 'devicesUpdated' }, nowMs)
  }

function hasExtendedResource({ resources: its }: Container): boolean {
  for (const name in its?.requests) if (name.includes('/')) return true
  return false
}

function hasDeviceClaims({ spec }: Pod, gates: Gates): boolean {
  if (spec.resourceClaims?.length) return true
  if (spec.nodeName || !gates.has('DRAExtendedResource')) return false
  return spec.containers.some(hasExtendedResource) || spec.initContainers?.some(hasExtendedResource) === true
}

const hasVolumeClaims = ({ spec }: Pod): boolean =>
  spec.volumes?.some(volume => (volume.persistentVolumeClaim ?? volume.ephemeral) !== undefined) === true

export const eventHandlers: readonly EventHandler[] = [
  handler({
    resource: resources.nodes,
    set: (core, node, nowMs) => core.nodeSet(node, nowMs),
    delete: (core, { metadata }, nowMs) => core.nodeDeleted(metadata.name ?? '', nowMs)
  }),
  handler({
    resource: resources.pods,
    set: (core, pod, nowMs) => core.podSet(pod, nowMs),
    delete: (core, pod, nowMs) => core.podDeleted(pod, nowMs)
  }),
  handler({
    resource: resources.namespaces,
    metadataOnly: true,
    set: (core, { metadata: { name = '', labels = {} } }, nowMs) => {
      core.cluster.namespaces.set(name, labels)
      core.happened({ type: 'namespaceUpdated', name }, nowMs)
    },
    delete: ({ cluster }, { metadata }) => void cluster.namespaces.delete(metadata.name ?? '')
  }),
  handler({
    resource: resources.services,
    set: ({ cluster }, { metadata, spec }) => cluster.workloads.setService(metadata.namespace ?? '', metadata.name ?? '', spec.selector),
    delete: ({ cluster }, { metadata }) => cluster.workloads.deleteService(metadata.namespace ?? '', metadata.name ?? '')
  }),
  handler({
    resource: resources.replicaSets,
    set: ({ cluster }, { metadata, spec }) =>
      cluster.workloads.setOwner('ReplicaSet', metadata.namespace ?? '', metadata.name ?? '', spec.selector),
    delete: ({ cluster }, { metadata }) => cluster.workloads.deleteOwner('ReplicaSet', metadata.namespace ?? '', metadata.name ?? '')
  }),
  handler({
    resource: resources.podDisruptionBudgets,
    set: ({ cluster }, budget) => cluster.budgets.set(budget),
    delete: ({ cluster }, budget) => cluster.budgets.delete(budget)
  }),
  handler({
    resource: resources.persistentVolumeClaims,
    set: (core, claim, nowMs) => {
      const key = objectKey(claim.metadata)
      core.cluster.storage.claims.set(key, claim)
      core.happened({ type: 'storageUpdated', claim: key }, nowMs)
    },
    delete: ({ cluster }, { metadata }) => void cluster.storage.claims.delete(objectKey(metadata))
  }),
  handler({
    resource: resources.persistentVolumes,
    set: (core, volume, nowMs) => ofStorage(({ cluster }, name) => cluster.storage.volumes.set(name, volume))(core, volume, nowMs),
    delete: ({ cluster }, { metadata }) => void cluster.storage.volumes.delete(metadata.name ?? '')
  }),
  handler({
    resource: resources.storageClasses,
    set: (core, its, nowMs) => ofStorage(({ cluster }, name) => cluster.storage.classes.set(name, its))(core, its, nowMs),
    delete: ({ cluster }, { metadata }) => void cluster.storage.classes.delete(metadata.name ?? '')
  }),
  handler({
    resource: resources.csiNodes,
    neededBy: hasVolumeClaims,
    set: (core, node, nowMs) => ofStorage(({ cluster }) => cluster.storage.attachments.setNode(node))(core, node, nowMs),
    delete: ofStorage(({ cluster }, name) => cluster.storage.attachments.deleteNode(name))
  }),
  handler({
    resource: resources.csiDrivers,
    neededBy: hasVolumeClaims,
    set: (core, its, nowMs) => ofStorage(({ cluster }, name) => cluster.storage.capacities.drivers.set(name, its))(core, its, nowMs),
    delete: ofStorage(({ cluster }, name) => cluster.storage.capacities.drivers.delete(name))
  }),
  handler({
    resource: resources.csiStorageCapacities,
    neededBy: hasVolumeClaims,
    set: (core, one, nowMs) =>
      ofStorage(({ cluster }) => cluster.storage.capacities.known.set(objectKey(one.metadata), one))(core, one, nowMs),
    delete: ({ cluster }, { metadata }) => void cluster.storage.capacities.known.delete(objectKey(metadata))
  }),
  handler({
    resource: resources.volumeAttachments,
    neededBy: hasVolumeClaims,
    set: ({ cluster }, attachment) => cluster.storage.attachments.set(attachment),
    delete: ofStorage(({ cluster }, name) => cluster.storage.attachments.delete(name))
  }),
  handler({
    resource: resources.resourceClaims,
    neededBy: hasDeviceClaims,
    set: ofDevices(({ cluster }, claim) => cluster.devices.setClaim(claim)),
    delete: ofDevices(({ cluster }, claim) => cluster.devices.deleteClaim(claim))
  }),
  handler({
    resource: resources.deviceClasses,
    neededBy: hasDeviceClaims,
    set: ofDevices(({ cluster }, its) => cluster.devices.classes.set(its.metadata.name ?? '', its)),
    delete: ({ cluster }, { metadata }) => void cluster.devices.classes.delete(metadata.name ?? '')
  }),
  handler({
    resource: resources.deviceTaintRules,
    neededBy: (pod, gates) => gates.has('DRADeviceTaintRules') && hasDeviceClaims(pod, gates),
    set: ofDevices(({ cluster }, rule) => cluster.devices.rules.set(rule.metadata.name ?? '', rule)),
    delete: ofDevices(({ cluster }, rule) => cluster.devices.rules.delete(rule.metadata.name ?? ''))
  }),
  handler({
    resource: resources.resourceSlices,
    neededBy: hasDeviceClaims,
    set: ofDevices(({ cluster }, slice) => cluster.devices.setSlice(slice)),
    delete: (core, slice, nowMs) => {
      core.cluster.devices.deleteSlice(slice)
      // The slice's pool may have had one slice too many, in which case it is now valid.
      if (core.cluster.gates.has('DRACompletePools')) core.happened({ type: 'devicesUpdated' }, nowMs)
    }
  })
]
