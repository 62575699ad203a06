// The EndpointSlice controller publishes the pods behind each Service that has a selector, both as EndpointSlices and
// as Endpoints.
//
// Upstream has a separate controller for each kind. One is enough here, because both are computed from the same
// Services and pods. The slices of a deleted Service are garbage collected through their owner reference. Its Endpoints
// are deleted by this controller, as upstream does.

import type { Flow } from '../../../runtime/actor/index.js'
import { memoizeByObject } from '../../../runtime/std/index.js'
import { indexers, isNamespaceTerminating, resources } from '../../client/index.js'
import type { Endpoint, EndpointSlice, Endpoints, Pod, Service } from '../../kinds/index.js'
import { controllerReference, isBeingDeleted, objectKey, sameMap, semanticEqual } from '../../object/index.js'
import { controllerRoleRules } from '../../roles/index.js'
import {
  type ControllerDefinition,
  type ControllerScope,
  doneOrRetry,
  type ReconcileResult,
  usualRetriesMax
} from '../controller-framework.js'
import { EndpointHistory } from './endpoint-history.js'
import {
  type AddressType,
  addressTypesOf,
  desiredEndpoints,
  type EndpointGroup,
  headlessLabel,
  isHeadless,
  managedByLabel,
  missingNodeErrors,
  planSlices,
  serviceNameLabel,
  sliceManager
} from './endpoint-plan.js'
import { type EndpointState, holdOfUnmanaged } from './endpoint-reasons.js'
import {
  endpointSubsets,
  endpointsManagedByLabel,
  endpointsManager,
  overCapacityAnnotation
} from './endpoint-subsets.js'
import { isManagedByApiServer } from './is-service-managed-by-apiserver.js'
import { indexSliceByService, removeSlices, type SliceMetadata, serviceKeyOf, writeSlices } from './slice-writer.js'
import { TriggerTimeTracker, withTriggerTime } from './trigger-times.js'
import { assignZones, cpuSharesByZone, wantsZoneHints } from './zone-hints.js'

export const endpointSliceController: ControllerDefinition = {
  name: 'endpointslice-controller',
  // This controller also maintains Endpoints.
  extraRules: controllerRoleRules['endpoint-controller'] ?? [],
  queueName: 'endpoint_slice',
  // The `kubernetes` Service does not need this controller. It has no selector, and the API servers publish their own
  // endpoints.
  startTriggers: [
    { resource: resources.services, filter: service => !isManagedByApiServer(service) },
    // Managed Endpoints also start the controller. Their Service may have been deleted while it was not running, and no
    // other component deletes them.
    {
      resource: resources.endpoints,
      filter: ({ metadata }) => metadata.labels?.[endpointsManagedByLabel] === endpointsManager
    }
  ],
  start: scope => new EndpointSliceController(scope)
}

const skipBackOffBaseMs = 1_000
const skipBackOffMaxMs = 1_000_000

const labelKeyOf = (namespace = '', [name, value]: readonly [string, string]): string => `${namespace}/${name}=${value}`
const labelKeysOf = memoizeByObject(({ metadata }: Pod): readonly string[] =>
  Object.entries(metadata.labels ?? {}).map(label => labelKeyOf(metadata.namespace, label))
)
const selectedLabelKeysOf = memoizeByObject(({ metadata, spec }: Service): readonly string[] =>
  Object.entries(spec.selector ?? {}).map(label => labelKeyOf(metadata.namespace, label))
)

function selects(service: Service, pod: Pod): boolean {
  const wanted = selectedLabelKeysOf(service)
  const present = labelKeysOf(pod)
  return wanted.length > 0 && wanted.every(key => present.includes(key))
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
  readonly #sliceExpectations
  readonly #endpointsExpectations
  readonly #recorder
  /** Upstream has a controller of its own for Endpoints. */
  readonly #endpointsClient
  readonly #endpointsRecorder
  readonly #sliceTriggerTimes = new TriggerTimeTracker()
  readonly #endpointsTriggerTimes = new TriggerTimeTracker()
  /** Maps the key of a deleted Service to the revision at which it was deleted. */
  readonly #deletionRevisions = new Map<string, number>()
  /** For each Service, how many syncs in a row have skipped a pod without a node. */
  readonly #skipRetries = new Map<string, number>()
  /** The keys are the UIDs of Services. */
  readonly #histories = new Map<string | undefined, EndpointHistory>()
  #zoneShares: ReadonlyMap<string, number> | undefined

  constructor(scope: ControllerScope) {
    this.#scope = scope
    this.#recorder = scope.recorder('endpoint-slice-controller')
    this.#endpointsClient = scope.client.withOwnRateLimit()
    this.#endpointsRecorder = scope.recorder('endpoint-controller', this.#endpointsClient)
    this.#sliceExpectations = scope.expectations()
    this.#endpointsExpectations = scope.expectations()
    const { options } = scope
    this.#sliceQueue = scope.loop({
      workers: options.concurrentServiceEndpointSyncs,
      backOffBaseMs: options.sliceDelayMs,
      retriesMax: usualRetriesMax,
      objectOf: key => this.#services.store.get(key),
      reconcile: key => this.#reconcileSlices(key)
    })
    this.#endpointsQueue = scope.loop({
      workers: options.concurrentEndpointSyncs,
      retriesMax: usualRetriesMax,
      reconcile: key => this.#reconcileEndpoints(key)
    })
    this.#services = scope.informer({ resource: resources.services, indexers: { namespace: indexers.namespace } })
    this.#pods = scope.informer({ resource: resources.pods, indexers: { label: labelKeysOf } })
    this.#slices = scope.informer({ resource: resources.endpointSlices, indexers: { service: indexSliceByService } })
    this.#endpoints = scope.informer({ resource: resources.endpoints })
    this.#nodes = scope.informer({ resource: resources.nodes })
    this.#services.addHandler({
      add: service => this.#enqueue(service),
      update: (old, service) => {
        if (old.metadata.uid !== service.metadata.uid) this.#histories.delete(old.metadata.uid)
        this.#enqueue(service)
      },
      delete: service => this.#serviceDeleted(service)
    })
    this.#pods.addHandler({
      add: pod => this.#podChanged(pod),
      update: (old, pod) => {
        if (old === pod) return
        this.#podChanged(pod)
        if (!semanticEqual(old.metadata.labels, pod.metadata.labels)) this.#podChanged(old)
      },
      delete: pod => this.#podChanged(pod)
    })
    // Pods are left out of the slices while their node does not exist, so their Services must be synced when the node
    // appears.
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
      if (slice.metadata.labels?.[managedByLabel] === sliceManager)
        this.#sliceQueue.addAwaited(serviceKeyOf(slice), options.sliceDelayMs)
    }
    this.#slices.addHandler({ add: sliceChanged, update: (_, slice) => sliceChanged(slice), delete: sliceChanged })
    this.#endpoints.addHandler({
      // Endpoints without a Service may be left over, or may have been created while the Service was being deleted. No
      // other event would trigger their cleanup (upstream's checkLeftoverEndpoints).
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
    const servicesWithHints = [...this.#services.store.values()].filter(({ metadata }) =>
      wantsZoneHints(metadata.annotations)
    )
    const shares = servicesWithHints.length === 0 ? undefined : cpuSharesByZone(this.#nodes.store.values())
    if (semanticEqual([...(shares ?? [])], [...(this.#zoneShares ?? [])])) return
    this.#zoneShares = shares
    for (const service of servicesWithHints) this.#enqueue(service)
  }

  #serviceDeleted(service: Service): void {
    const key = objectKey(service.metadata)
    this.#histories.delete(service.metadata.uid)
    this.#scope.holds.set(service, undefined)
    this.#skipRetries.delete(key)
    this.#sliceTriggerTimes.forget(key)
    this.#endpointsTriggerTimes.forget(key)
    this.#deletionRevisions.set(key, Number(service.metadata.resourceVersion))
    this.#enqueue(service)
  }

  #enqueue(service: Service): void {
    const key = objectKey(service.metadata)
    this.#sliceQueue.add(key)
    this.#endpointsQueue.add(key)
  }

  #podChanged(pod: Pod): void {
    for (const service of this.#services.store.byIndex('namespace', pod.metadata.namespace ?? '')) {
      if (selects(service, pod)) this.#enqueue(service)
    }
  }

  #selectPods(service: Service): Pod[] | undefined {
    const keys = selectedLabelKeysOf(service)
    if (service.spec.type === 'ExternalName' || keys.length === 0) return undefined
    const candidates = keys.map(key => this.#pods.store.byIndex('label', key))
    const fewest = candidates.reduce((a, b) => (b.length < a.length ? b : a))
    return keys.length === 1 ? fewest : fewest.filter(pod => selects(service, pod))
  }

  // Slices ------------------------------------------------------------------------------------------

  *#reconcileSlices(key: string): Flow<ReconcileResult> {
    const service = this.#services.store.get(key)
    if (service === undefined) return 'done'
    const pods = this.#selectPods(service)
    if (pods === undefined) {
      this.#histories.delete(service.metadata.uid)
      this.#scope.holds.set(service, isManagedByApiServer(service) ? undefined : holdOfUnmanaged(service))
      return 'done'
    }
    if (!this.#sliceExpectations.areMet(key)) return 'retry'
    const managedSlices = this.#slices.store
      .byIndex('service', key)
      .filter(({ metadata }) => metadata.labels?.[managedByLabel] === sliceManager)
    const types = addressTypesOf(service)
    // Slices owned by an earlier Service of the same name cannot be reused, because the garbage collector is about to
    // delete them.
    const isUsable = ({ addressType, metadata }: EndpointSlice): boolean =>
      types.includes(addressType as AddressType) &&
      metadata.ownerReferences?.some(({ uid }) => uid === service.metadata.uid) === true
    const sliceMetadata = {
      ...this.#sliceMetadataOf(service),
      triggerTime: this.#sliceTriggerTimes.computeTriggerTime(service, pods)
    }
    const client = this.#scope.client.expecting(this.#sliceExpectations.of(key))
    const errors: string[] = []
    const nodeOf = (name: string) => this.#nodes.store.get(name)
    const allGroups: EndpointGroup[] = []
    for (const type of types) {
      const slices = managedSlices.filter(
        slice => slice.addressType === type && isUsable(slice) && !isBeingDeleted(slice)
      )
      const groups = desiredEndpoints(service, pods, nodeOf, type)
      allGroups.push(...groups)
      const plan = planSlices(
        this.#addZoneHints(service, groups, slices, type),
        slices,
        this.#scope.options.endpointsPerSliceMax
      )
      // Create no slices for a terminating Service, since that could recreate a slice that the garbage collector has
      // just deleted.
      const effectivePlan = isBeingDeleted(service) ? { ...plan, create: [] } : plan
      errors.push(...(yield* writeSlices(client, effectivePlan, slices, type, sliceMetadata)))
    }
    errors.push(
      ...(yield* removeSlices(
        client,
        managedSlices.filter(slice => !isUsable(slice))
      ))
    )
    if (this.#scope.ctx.keepsHistory)
      this.#recordSync({ service, pods, groups: allGroups, nodeOf }, managedSlices.filter(isUsable), errors[0])
    const skipped = missingNodeErrors(service, pods, nodeOf)
    this.#retryWhileSkipping(key, skipped.length > 0)
    if (errors.length === 0 && skipped.length === 0) return 'done'
    const message = errors[0] ?? (skipped.length === 1 ? skipped[0] : `[${skipped.join(', ')}]`)
    this.#recorder.event(
      service,
      'Warning',
      'FailedToUpdateEndpointSlices',
      `Error updating Endpoint Slices for Service ${key}: ${message}`
    )
    return errors.length === 0 ? 'done' : 'retry'
  }

  /** `slices` are those from before the sync. */
  #recordSync(state: EndpointState, slices: readonly EndpointSlice[], error: string | undefined): void {
    const { ctx, holds } = this.#scope
    const { service } = state
    const { uid, namespace = '' } = service.metadata
    // The Service may have been deleted during the writes.
    if (this.#services.store.get(objectKey(service.metadata))?.metadata.uid !== uid) return
    if (error !== undefined) return holds.set(service, { text: `cannot update the EndpointSlices of {}: ${error}` })
    if (isBeingDeleted(service)) return holds.set(service, undefined)
    const findPod = (name: string) => this.#pods.store.get(objectKey({ namespace, name }))
    const history = this.#histories.getOrInsertComputed(uid, () => new EndpointHistory(ctx, findPod))
    holds.set(service, history.observe(state, slices))
  }

  /**
   * Repeats a sync that skips pods with upstream's back-off, which clients see in the count of the Event. It is not a
   * failed reconcile, so that `settled()` does not wait for it.
   */
  #retryWhileSkipping(key: string, isSkipping: boolean): void {
    const retries = this.#skipRetries.get(key) ?? 0
    this.#skipRetries.delete(key)
    if (!isSkipping || retries === usualRetriesMax) return
    this.#skipRetries.set(key, retries + 1)
    this.#sliceQueue.addAfter(key, Math.min(skipBackOffMaxMs, skipBackOffBaseMs * 2 ** retries), 'cluster')
  }

  #addZoneHints(
    service: Service,
    groups: EndpointGroup[],
    slices: readonly EndpointSlice[],
    type: AddressType
  ): readonly EndpointGroup[] {
    if (!wantsZoneHints(service.metadata.annotations)) return groups
    const recordEvent = (kind: 'Normal' | 'Warning', state: string, message: string): void =>
      this.#recorder.event(service, kind, `TopologyAwareHints${state}`, `${message}, addressType: ${type}`)
    this.#zoneShares = cpuSharesByZone(this.#nodes.store.values())
    const endpoints = groups.flatMap(group => group.endpoints)
    const assignment = assignZones(endpoints, this.#zoneShares)
    if ('fault' in assignment) {
      recordEvent('Warning', 'Disabled', assignment.fault)
      return groups
    }
    const hadHints = slices.some(({ endpoints = [] }) => endpoints.some(({ hints }) => hints !== undefined))
    if (!hadHints) recordEvent('Normal', 'Enabled', 'Topology Aware Hints has been enabled')
    const withHint = (endpoint: Endpoint): Endpoint => {
      const name = assignment.zones.get(endpoint)
      return name === undefined ? endpoint : { ...endpoint, hints: { forZones: [{ name }] } }
    }
    return groups.map(group => ({ ports: group.ports, endpoints: group.endpoints.map(withHint) }))
  }

  #sliceMetadataOf(service: Service): SliceMetadata {
    const { namespace = '', name = '' } = service.metadata
    const { [headlessLabel]: _, ...serviceLabels } = service.metadata.labels ?? {}
    const headless = isHeadless(service) ? { [headlessLabel]: '' } : {}
    const labels = { ...serviceLabels, ...headless, [serviceNameLabel]: name, [managedByLabel]: sliceManager }
    return {
      namespace,
      service: name,
      labels,
      owner: { ...controllerReference(service), apiVersion: 'v1', kind: 'Service' }
    }
  }

  // Endpoints ---------------------------------------------------------------------------------------

  *#reconcileEndpoints(key: string): Flow<ReconcileResult> {
    const client = this.#endpointsClient
    const service = this.#services.store.get(key)
    const existing = this.#endpoints.store.get(key)
    if (existing !== undefined && this.#isLeftOver(key, existing)) {
      const deletion = client.delete(resources.endpoints, existing.metadata, {
        preconditions: { uid: existing.metadata.uid ?? '' }
      })
      return doneOrRetry(
        yield* this.#scope.because({ reason: `Service ${existing.metadata.name} was gone` }, deletion),
        'Conflict'
      )
    }
    this.#deletionRevisions.delete(key)
    const pods = service === undefined ? undefined : this.#selectPods(service)
    if (service === undefined || pods === undefined) return 'done'
    if (!this.#endpointsExpectations.areMet(key)) return 'retry'
    const { metadata, ...rest } = this.#buildEndpoints(service, pods, existing)
    const annotations = withTriggerTime(
      metadata.annotations,
      this.#endpointsTriggerTimes.computeTriggerTime(service, pods)
    )
    const isSame = (field: 'labels' | 'annotations'): boolean => sameMap(existing?.metadata[field], metadata[field])
    if (
      existing !== undefined &&
      semanticEqual(existing.subsets, rest.subsets) &&
      isSame('labels') &&
      isSame('annotations')
    )
      return 'done'
    const desired = { ...rest, metadata: { ...metadata, annotations } }
    const result = yield* existing === undefined
      ? client.create(resources.endpoints, desired)
      : client
          .expecting(this.#endpointsExpectations.of(key))
          .update(resources.endpoints, desired, { responseFields: [] })
    if (result.ok || isNamespaceTerminating(result.error)) return 'done'
    const [reason, action] =
      existing === undefined
        ? ['FailedToCreateEndpoint', 'create endpoint for service']
        : ['FailedToUpdateEndpoint', 'update endpoint']
    this.#endpointsRecorder.event(desired, 'Warning', reason, `Failed to ${action} ${key}: ${result.error.message}`)
    return 'retry'
  }

  /**
   * Returns whether the Endpoints belong to a deleted Service. Manually created Endpoints are also deleted with their
   * Service, but they may exist before it is created.
   */
  #isLeftOver(key: string, { metadata }: Endpoints): boolean {
    if (Number(metadata.resourceVersion) < (this.#deletionRevisions.get(key) ?? 0)) return true
    return (
      this.#services.store.get(key) === undefined && metadata.labels?.[endpointsManagedByLabel] === endpointsManager
    )
  }

  #buildEndpoints(service: Service, pods: readonly Pod[], existing: Endpoints | undefined): Endpoints {
    const { namespace, name, labels } = service.metadata
    const { subsets, truncated } = endpointSubsets(service, pods)
    const { [overCapacityAnnotation]: _, ...annotations } = existing?.metadata.annotations ?? {}
    if (truncated) annotations[overCapacityAnnotation] = 'truncated'
    return {
      apiVersion: 'v1',
      kind: 'Endpoints',
      metadata: {
        ...existing?.metadata,
        namespace: namespace ?? '',
        name: name ?? '',
        labels: {
          ...labels,
          ...(isHeadless(service) ? { [headlessLabel]: '' } : {}),
          [endpointsManagedByLabel]: endpointsManager
        },
        annotations
      },
      subsets
    }
  }
}
