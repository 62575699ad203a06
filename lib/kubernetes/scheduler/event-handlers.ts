// Lists the kinds of object that the scheduler watches, and how each updates its cache. To watch another kind, add one
// entry.

import { type Resource, resources } from '../client/index.js'
import type { Gates } from '../feature-gates/index.js'
import type { Container, Pod } from '../kinds/index.js'
import { type ApiObject, controllerOf, type LabelSelector, objectKey } from '../object/index.js'
import type { Scheduler } from './scheduler.js'

export interface EventHandler<T extends ApiObject = ApiObject> {
  readonly resource: Resource<T>
  readonly metadataOnly?: true
  /** If set, the kind is watched only after a pod that needs it has appeared, because few pods do. */
  readonly neededBy?: (pod: Pod, gates: Gates) => boolean
  /** Called when an object is added or updated. */
  readonly set: (scheduler: Scheduler, object: T, nowMs: number) => void
  readonly delete: (scheduler: Scheduler, object: T, nowMs: number) => void
}

const handler = <T extends ApiObject>(definition: EventHandler<T>): EventHandler =>
  definition as unknown as EventHandler

/** Wraps a cache update so that it also requeues the pods that wait for volumes. */
const onStorageChange =
  (change: (scheduler: Scheduler, name: string) => unknown) =>
  (scheduler: Scheduler, object: ApiObject, nowMs: number) => {
    change(scheduler, object.metadata.name ?? '')
    scheduler.handleEvent({ type: 'storageUpdated' }, nowMs)
  }

const onDeviceChange =
  <T>(change: (scheduler: Scheduler, object: T) => unknown) =>
  (scheduler: Scheduler, object: T, nowMs: number) => {
    change(scheduler, object)
    scheduler.handleEvent({ type: 'devicesUpdated' }, nowMs)
  }

function hasExtendedResource({ resources: requirements }: Container): boolean {
  for (const name in requirements?.requests) if (name.includes('/')) return true
  return false
}

function hasDeviceClaims({ spec }: Pod, gates: Gates): boolean {
  if (spec.resourceClaims?.length) return true
  if (spec.nodeName || !gates.has('DRAExtendedResource')) return false
  return spec.containers.some(hasExtendedResource) || spec.initContainers?.some(hasExtendedResource) === true
}

const hasVolumeClaims = ({ spec }: Pod): boolean =>
  spec.volumes?.some(volume => (volume.persistentVolumeClaim ?? volume.ephemeral) !== undefined) === true

const isControlledBy = (kind: string) => (pod: Pod) => controllerOf(pod)?.kind === kind

/** Caches the selectors of one kind of controller, for default topology spreading. */
const ownerHandler = <T extends ApiObject>(
  resource: Resource<T>,
  selectorOf: (owner: T) => LabelSelector | undefined
): EventHandler =>
  handler({
    resource,
    set: ({ cluster }, owner) =>
      cluster.workloads.setOwner(
        resource.kind,
        owner.metadata.namespace ?? '',
        owner.metadata.name ?? '',
        selectorOf(owner)
      ),
    delete: ({ cluster }, { metadata }) =>
      cluster.workloads.deleteOwner(resource.kind, metadata.namespace ?? '', metadata.name ?? '')
  })

export const eventHandlers: readonly EventHandler[] = [
  handler({
    resource: resources.nodes,
    set: (scheduler, node, nowMs) => scheduler.nodeSet(node, nowMs),
    delete: (scheduler, { metadata }, nowMs) => scheduler.nodeDeleted(metadata.name ?? '', nowMs)
  }),
  handler({
    resource: resources.pods,
    set: (scheduler, pod, nowMs) => scheduler.podSet(pod, nowMs),
    delete: (scheduler, pod, nowMs) => scheduler.podDeleted(pod, nowMs)
  }),
  handler({
    resource: resources.namespaces,
    metadataOnly: true,
    set: (scheduler, { metadata: { name = '', labels = {} } }, nowMs) => {
      scheduler.cluster.namespaces.set(name, labels)
      scheduler.handleEvent({ type: 'namespaceUpdated', name }, nowMs)
    },
    delete: ({ cluster }, { metadata }) => void cluster.namespaces.delete(metadata.name ?? '')
  }),
  handler({
    resource: resources.services,
    set: ({ cluster }, { metadata, spec }) =>
      cluster.workloads.setService(metadata.namespace ?? '', metadata.name ?? '', spec.selector),
    delete: ({ cluster }, { metadata }) =>
      cluster.workloads.deleteService(metadata.namespace ?? '', metadata.name ?? '')
  }),
  ownerHandler(resources.replicaSets, ({ spec }) => spec.selector),
  { ...ownerHandler(resources.statefulSets, ({ spec }) => spec.selector), neededBy: isControlledBy('StatefulSet') },
  {
    ...ownerHandler(resources.replicationControllers, ({ spec }) => ({ matchLabels: spec.selector ?? {} })),
    neededBy: isControlledBy('ReplicationController')
  },
  handler({
    resource: resources.podDisruptionBudgets,
    set: ({ cluster }, budget) => cluster.budgets.set(budget),
    delete: ({ cluster }, budget) => cluster.budgets.delete(budget)
  }),
  handler({
    resource: resources.persistentVolumeClaims,
    set: (scheduler, claim, nowMs) => {
      const key = objectKey(claim.metadata)
      scheduler.cluster.storage.claims.set(key, claim)
      scheduler.handleEvent({ type: 'storageUpdated', claim: key }, nowMs)
    },
    delete: ({ cluster }, { metadata }) => void cluster.storage.claims.delete(objectKey(metadata))
  }),
  handler({
    resource: resources.persistentVolumes,
    set: (scheduler, volume, nowMs) =>
      onStorageChange(({ cluster }, name) => cluster.storage.volumes.set(name, volume))(scheduler, volume, nowMs),
    delete: ({ cluster }, { metadata }) => void cluster.storage.volumes.delete(metadata.name ?? '')
  }),
  handler({
    resource: resources.storageClasses,
    set: (scheduler, object, nowMs) =>
      onStorageChange(({ cluster }, name) => cluster.storage.classes.set(name, object))(scheduler, object, nowMs),
    delete: ({ cluster }, { metadata }) => void cluster.storage.classes.delete(metadata.name ?? '')
  }),
  handler({
    resource: resources.csiNodes,
    neededBy: hasVolumeClaims,
    set: (scheduler, node, nowMs) =>
      onStorageChange(({ cluster }) => cluster.storage.attachments.setNode(node))(scheduler, node, nowMs),
    delete: onStorageChange(({ cluster }, name) => cluster.storage.attachments.deleteNode(name))
  }),
  handler({
    resource: resources.csiDrivers,
    neededBy: hasVolumeClaims,
    set: (scheduler, object, nowMs) =>
      onStorageChange(({ cluster }, name) => cluster.storage.capacities.drivers.set(name, object))(
        scheduler,
        object,
        nowMs
      ),
    delete: onStorageChange(({ cluster }, name) => cluster.storage.capacities.drivers.delete(name))
  }),
  handler({
    resource: resources.csiStorageCapacities,
    neededBy: hasVolumeClaims,
    set: (scheduler, capacity, nowMs) =>
      onStorageChange(({ cluster }) => cluster.storage.capacities.known.set(objectKey(capacity.metadata), capacity))(
        scheduler,
        capacity,
        nowMs
      ),
    delete: ({ cluster }, { metadata }) => void cluster.storage.capacities.known.delete(objectKey(metadata))
  }),
  handler({
    resource: resources.volumeAttachments,
    neededBy: hasVolumeClaims,
    set: ({ cluster }, attachment) => cluster.storage.attachments.set(attachment),
    delete: onStorageChange(({ cluster }, name) => cluster.storage.attachments.delete(name))
  }),
  handler({
    resource: resources.resourceClaims,
    neededBy: hasDeviceClaims,
    set: onDeviceChange(({ cluster }, claim) => cluster.devices.setClaim(claim)),
    delete: onDeviceChange(({ cluster }, claim) => cluster.devices.deleteClaim(claim))
  }),
  handler({
    resource: resources.deviceClasses,
    neededBy: hasDeviceClaims,
    set: onDeviceChange(({ cluster }, object) => cluster.devices.classes.set(object.metadata.name ?? '', object)),
    delete: ({ cluster }, { metadata }) => void cluster.devices.classes.delete(metadata.name ?? '')
  }),
  handler({
    resource: resources.deviceTaintRules,
    neededBy: (pod, gates) => gates.has('DRADeviceTaintRules') && hasDeviceClaims(pod, gates),
    set: onDeviceChange(({ cluster }, rule) => cluster.devices.rules.set(rule.metadata.name ?? '', rule)),
    delete: onDeviceChange(({ cluster }, rule) => cluster.devices.rules.delete(rule.metadata.name ?? ''))
  }),
  handler({
    resource: resources.resourceSlices,
    neededBy: hasDeviceClaims,
    set: onDeviceChange(({ cluster }, slice) => cluster.devices.setSlice(slice)),
    delete: (scheduler, slice, nowMs) => {
      scheduler.cluster.devices.deleteSlice(slice)
      // The slice's pool may have had one slice too many, in which case it is now valid.
      if (scheduler.cluster.gates.has('DRACompletePools')) scheduler.handleEvent({ type: 'devicesUpdated' }, nowMs)
    }
  })
]
