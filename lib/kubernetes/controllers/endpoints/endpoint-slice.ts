// The EndpointSlice controller publishes the pods behind each Service that has a selector, both as EndpointSlices and
// as Endpoints.
//
// Upstream has a separate controller for each kind. One is enough here, because both are computed from the same
// Services and pods. The slices of a deleted Service are garbage collected through their owner reference. Its Endpoints
// are deleted by this controller, as upstream does.

import type { Flow } from '../../../runtime/actor/index.js'
import { indexers, isNamespaceTerminating, resources } from '../../client/index.js'
import type { Endpoint, EndpointSlice, Endpoints, Pod, Service } from '../../kinds/index.js'
import { controllerReference, isBeingDeleted, matchesLabels, objectKey, sameMap, selectorOfMap, semanticEqual } from '../../object/index.js'
import { type ControllerDefinition, type ControllerScope, doneIf, type Reconciled } from '../controller.js'
import {
  type AddressType,
  addressTypesOf,
  type DesiredGroup,
  desiredEndpoints,
  headlessLabel,
  isHeadless,
  managedByLabel,
  planSlices,
  serviceNameLabel,
  sliceManager
} from './endpoint-plan.js'
import { endpointSubsets, endpointsManagedByLabel, endpointsManager, overCapacityAnnotation } from './endpoint-subsets.js'
import { isOfServer } from './own-services.js'
import { bySliceService, removeSlices, type SliceTraits, serviceKeyOf, writeSlices } from './slice-writer.js'
import { TriggerTimes, withTriggerTime } from './trigger-times.js'
import { wantsZoneHints, zoneShares, zonesOf } from './zone-hints.js'

export const endpointSliceController: ControllerDefinition = {
  name: 'endpointslice-controller',
  // The `kubernetes` Service does not need this controller. It has no selector, and the API servers publish their own endpoints.
  interests: [
    { resource: resources.services, wants: service => !isOfServer(service) },
    // Managed Endpoints also start the controller. Their Service may have been deleted while it was not running, and no
    // other component deletes them.
    { resource: resources.endpoints, wants: ({ metadata }) => metadata.labels?.[endpointsManagedByLabel] === endpointsManager }
  ],
  needs: [],
  start: scope => new EndpointSliceController(scope)
}

class EndpointSliceController {
  readonly #scope: ControllerScope
  readonly #services
  readonly #pods
  readonly #slices
  readonly #endpoints
  readonly #nodes
  readonly #sliceQueue
  readonly #endpointsQueue
  readonly #recorder
  readonly #endpointsRecorder
  readonly #sliceTimes = new TriggerTimes()
  readonly #endpointsTimes = new TriggerTimes()
  readonly #deleted = new Map<string, number>() // Maps the key of a deleted Service to the revision at which it was deleted.
  #zones: ReadonlyMap<string, number> | undefined

  constructor(scope: ControllerScope) {
    this.#scope = scope
    this.#recorder = scope.recorder('endpoint-slice-controller')
    this.#endpointsRecorder = scope.recorder('endpoint-controller')
    this.#sliceQueue = scope.loop({ reconcile: key => this.#reconcileSlices(key) })
    this.#endpointsQueue = scope.loop({ reconcile: key => this.#reconcileEndpoints(key) })
    this.#services = scope.informer({ resource: resources.services, indexers: { namespace: indexers.namespace } })
    this.#pods = scope.informer({ resource: resources.pods, indexers: { namespace: indexers.namespace } })
    this.#slices = scope.informer({ resource: resources.endpointSlices, indexers: { service: bySliceService } })
    this.#endpoints = scope.informer({ resource: resources.endpoints })
    this.#nodes = scope.informer({ resource: resources.nodes })
    this.#services.addHandler({
      add: service => this.#enqueue(service),
      update: (_, service) => this.#enqueue(service),
      delete: service => this.#serviceDeleted(service)
    })
    this.#pods.addHandler({
      add: pod => this.#podChanged(pod),
      update: (old, pod) => {
        this.#podChanged(pod)
        if (!semanticEqual(old.metadata.labels, pod.metadata.labels)) this.#podChanged(old)
      },
      delete: pod => this.#podChanged(pod)
    })
    // Pods are left out of the slices while their node does not exist, so their Services must be synced when the node appears.
    this.#nodes.addHandler({
      add: ({ metadata }, initial) => {
        if (initial) return
        for (const pod of this.#pods.store.values()) if (pod.spec.nodeName === metadata.name) this.#podChanged(pod)
        this.#zonesChanged()
      },
      update: () => this.#zonesChanged(),
      delete: () => this.#zonesChanged()
    })
    const sliceChanged = (slice: EndpointSlice): void => {
      if (slice.metadata.labels?.[managedByLabel] === sliceManager) this.#sliceQueue.add(serviceKeyOf(slice))
    }
    this.#slices.addHandler({ add: sliceChanged, update: (_, slice) => sliceChanged(slice), delete: sliceChanged })
    this.#endpoints.addHandler({
      // Endpoints without a Service are left over, or were created while it was being deleted. No other event would
      // trigger their cleanup (upstream's checkLeftoverEndpoints).
      add: ({ metadata }) => {
        const key = objectKey(metadata)
        if (this.#services.store.get(key) === undefined) this.#endpointsQueue.add(key)
      },
      // The update may be one of this controller's own writes whose response was lost, so sync again.
      update: (_, { metadata }) => this.#endpointsQueue.add(objectKey(metadata)),
      delete: ({ metadata }) => this.#endpointsQueue.add(objectKey(metadata))
    })
  }

  /** Syncs the Services that use topology-aware hints when the distribution of CPU across zones changes. */
  #zonesChanged(): void {
    const hinted = [...this.#services.store.values()].filter(({ metadata }) => wantsZoneHints(metadata.annotations))
    const shares = hinted.length === 0 ? undefined : zoneShares(this.#nodes.store.values())
    if (semanticEqual([...(shares ?? [])], [...(this.#zones ?? [])])) return
    this.#zones = shares
    for (const service of hinted) this.#enqueue(service)
  }

  #serviceDeleted(service: Service): void {
    const key = objectKey(service.metadata)
    this.#sliceTimes.forget(key)
    this.#endpointsTimes.forget(key)
    this.#deleted.set(key, Number(service.metadata.resourceVersion))
    this.#enqueue(service)
  }

  #enqueue(service: Service): void {
    const key = objectKey(service.metadata)
    this.#sliceQueue.add(key)
    this.#endpointsQueue.add(key)
  }

  #podChanged(pod: Pod): void {
    for (const service of this.#services.store.byIndex('namespace', pod.metadata.namespace ?? '')) {
      if (this.#selects(service, pod)) this.#enqueue(service)
    }
  }

  #selects({ spec }: Service, pod: Pod): boolean {
    const { selector } = spec
    return selector !== undefined && Object.keys(selector).length > 0 && matchesLabels(selectorOfMap(selector), pod.metadata.labels)
  }

  #selected(service: Service): Pod[] | undefined {
    const { selector, type } = service.spec
    if (type === 'ExternalName' || selector === undefined || Object.keys(selector).length === 0) return undefined
    return this.#pods.store.byIndex('namespace', service.metadata.namespace ?? '').filter(pod => this.#selects(service, pod))
  }

  // Slices ------------------------------------------------------------------------------------------

  *#reconcileSlices(key: string): Flow<Reconciled> {
    const service = this.#services.store.get(key)
    if (service === undefined) return 'done'
    const pods = this.#selected(service)
    if (pods === undefined) return 'done'
    const own = this.#slices.store.byIndex('service', key).filter(({ metadata }) => metadata.labels?.[managedByLabel] === sliceManager)
    const types = addressTypesOf(service)
    // Slices owned by an earlier Service of the same name cannot be reused, because the garbage collector is about to delete them.
    const isUsable = ({ addressType, metadata }: EndpointSlice): boolean =>
      types.includes(addressType as AddressType) && metadata.ownerReferences?.some(({ uid }) => uid === service.metadata.uid) === true
    const traits = { ...this.#traitsOf(service), triggerTime: this.#sliceTimes.next(service, pods) }
    const { client } = this.#scope
    const faults: string[] = []
    for (const type of types) {
      const slices = own.filter(slice => slice.addressType === type && isUsable(slice) && !isBeingDeleted(slice))
      const groups = desiredEndpoints(service, pods, name => this.#nodes.store.get(name), type)
      const plan = planSlices(this.#hinted(service, groups, slices, type), slices, this.#scope.options.endpointsPerSliceMax)
      // Create no slices for a terminating Service, since that could recreate a slice that the garbage collector has just deleted.
      const allowed = isBeingDeleted(service) ? { ...plan, create: [] } : plan
      faults.push(...(yield* writeSlices(client, allowed, slices, type, traits)))
    }
    faults.push(
      ...(yield* removeSlices(
        client,
        own.filter(one => !isUsable(one))
      ))
    )
    if (faults.length === 0) return 'done'
    this.#recorder.event(
      service,
      'Warning',
      'FailedToUpdateEndpointSlices',
      `Error updating Endpoint Slices for Service ${key}: ${faults[0]}`
    )
    return 'retry'
  }

  #hinted(service: Service, groups: DesiredGroup[], slices: readonly EndpointSlice[], type: AddressType): readonly DesiredGroup[] {
    if (!wantsZoneHints(service.metadata.annotations)) return groups
    const tell = (kind: 'Normal' | 'Warning', state: string, why: string): void =>
      this.#recorder.event(service, kind, `TopologyAwareHints${state}`, `${why}, addressType: ${type}`)
    this.#zones = zoneShares(this.#nodes.store.values())
    const endpoints = groups.flatMap(group => group.endpoints)
    const all = zonesOf(endpoints, this.#zones)
    if ('fault' in all) {
      tell('Warning', 'Disabled', all.fault)
      return groups
    }
    const hadHints = slices.some(({ endpoints = [] }) => endpoints.some(({ hints }) => hints !== undefined))
    if (!hadHints) tell('Normal', 'Enabled', 'Topology Aware Hints has been enabled')
    const hinted = (endpoint: Endpoint): Endpoint => {
      const name = all.zones.get(endpoint)
      return name === undefined ? endpoint : { ...endpoint, hints: { forZones: [{ name }] } }
    }
    return groups.map(group => ({ ports: group.ports, endpoints: group.endpoints.map(hinted) }))
  }

  #traitsOf(service: Service): SliceTraits {
    const { namespace = '', name = '' } = service.metadata
    const { [headlessLabel]: _, ...own } = service.metadata.labels ?? {}
    const headless = isHeadless(service) ? { [headlessLabel]: '' } : {}
    const labels = { ...own, ...headless, [serviceNameLabel]: name, [managedByLabel]: sliceManager }
    return { namespace, service: name, labels, owner: { ...controllerReference(service), apiVersion: 'v1', kind: 'Service' } }
  }

  // Endpoints ---------------------------------------------------------------------------------------

  *#reconcileEndpoints(key: string): Flow<Reconciled> {
    const { client } = this.#scope
    const service = this.#services.store.get(key)
    const known = this.#endpoints.store.get(key)
    if (known !== undefined && this.#isLeftOver(key, known)) {
      const result = yield* client.delete(resources.endpoints, known.metadata, { preconditions: { uid: known.metadata.uid ?? '' } })
      return doneIf(result, 'Conflict')
    }
    this.#deleted.delete(key)
    const pods = service === undefined ? undefined : this.#selected(service)
    if (service === undefined || pods === undefined) return 'done'
    const { metadata, ...rest } = this.#endpointsOf(service, pods, known)
    const annotations = withTriggerTime(metadata.annotations, this.#endpointsTimes.next(service, pods))
    const isSame = (part: 'labels' | 'annotations'): boolean => sameMap(known?.metadata[part], metadata[part])
    if (known !== undefined && semanticEqual(known.subsets, rest.subsets) && isSame('labels') && isSame('annotations')) return 'done'
    const wanted = { ...rest, metadata: { ...metadata, annotations } }
    const result = yield* known === undefined ? client.create(resources.endpoints, wanted) : client.update(resources.endpoints, wanted)
    if (result.ok || isNamespaceTerminating(result.error)) return 'done'
    const [reason, what] =
      known === undefined ? ['FailedToCreateEndpoint', 'create endpoint for service'] : ['FailedToUpdateEndpoint', 'update endpoint']
    this.#endpointsRecorder.event(wanted, 'Warning', reason, `Failed to ${what} ${key}: ${result.error.message}`)
    return 'retry'
  }

  /**
   * Returns whether the Endpoints belong to a deleted Service. Manually created Endpoints are also deleted with their
   * Service, but they may exist before it is created.
   */
  #isLeftOver(key: string, { metadata }: Endpoints): boolean {
    if (Number(metadata.resourceVersion) < (this.#deleted.get(key) ?? 0)) return true
    return this.#services.store.get(key) === undefined && metadata.labels?.[endpointsManagedByLabel] === endpointsManager
  }

  #endpointsOf(service: Service, pods: readonly Pod[], known: Endpoints | undefined): Endpoints {
    const { namespace, name, labels } = service.metadata
    const { subsets, truncated } = endpointSubsets(service, pods)
    const { [overCapacityAnnotation]: _, ...annotations } = known?.metadata.annotations ?? {}
    if (truncated) annotations[overCapacityAnnotation] = 'truncated'
    return {
      apiVersion: 'v1',
      kind: 'Endpoints',
      metadata: {
        ...known?.metadata,
        namespace: namespace ?? '',
        name: name ?? '',
        labels: { ...labels, ...(isHeadless(service) ? { [headlessLabel]: '' } : {}), [endpointsManagedByLabel]: endpointsManager },
        annotations
      },
      subsets
    }
  }
}
