// Mirrors manually managed Endpoints of Services without a selector into EndpointSlices, because proxies only read
// slices.
//
// This is upstream's endpointslicemirroring-controller. It ignores Endpoints that have the `skip-mirror` label or serve
// as a legacy leader election lock. The slices are owned by their Endpoints object and are deleted with it.

import type { Flow } from '../../../runtime/actor/index.js'
import { resources } from '../../client/index.js'
import type { EndpointPort, EndpointSlice, EndpointSubset, Endpoints } from '../../kinds/index.js'
import { type ApiObject, controllerReference, isBeingDeleted, objectKey } from '../../object/index.js'
import {
  type ControllerDefinition,
  type ControllerScope,
  type ReconcileResult,
  usualRetriesMax
} from '../controller-framework.js'
import { type AddressType, type EndpointGroup, managedByLabel, planSlices, serviceNameLabel } from './endpoint-plan.js'
import { endpointsManagedByLabel, endpointsManager } from './endpoint-subsets.js'
import { indexSliceByService, removeSlices, type SliceMetadata, serviceKeyOf, writeSlices } from './slice-writer.js'
import { triggerTimeAnnotation } from './trigger-times.js'

const mirrorManager = 'endpointslicemirroring-controller.k8s.io'
const skipLabel = 'endpointslice.kubernetes.io/skip-mirror'
const electionAnnotation = 'control-plane.alpha.kubernetes.io/leader'
const annotationsToSkip = [triggerTimeAnnotation, 'kubectl.kubernetes.io/last-applied-configuration']
/** Matches upstream's `--mirroring-max-endpoints-per-subset`. Further endpoints go into additional slices. */
const endpointsPerSliceMax = 1000

const shouldMirror = (endpoints: ApiObject): boolean =>
  objectKey(endpoints.metadata) !== 'default/kubernetes' && allowsMirroring(endpoints)

const allowsMirroring = ({ metadata }: ApiObject): boolean =>
  metadata.labels?.[endpointsManagedByLabel] !== endpointsManager &&
  metadata.labels?.[skipLabel] !== 'true' &&
  metadata.annotations?.[electionAnnotation] === undefined

export const endpointMirrorController: ControllerDefinition = {
  name: 'endpointslicemirroring-controller',
  queueName: 'endpoint_slice_mirroring',
  startTriggers: [{ resource: resources.endpoints, filter: shouldMirror }],
  startsOnFailover: true,
  start: scope => new EndpointMirrorController(scope)
}

const backOffMaxMs = 100_000

class EndpointMirrorController {
  readonly #endpoints
  readonly #services
  readonly #slices
  readonly #expectations
  readonly #client

  constructor(scope: ControllerScope) {
    const queue = scope.loop({
      backOffBaseMs: scope.options.sliceDelayMs,
      backOffMaxMs,
      retriesMax: usualRetriesMax,
      reconcile: key => this.#reconcile(key)
    })
    const enqueue = ({ metadata }: ApiObject): void => queue.add(objectKey(metadata))
    const handler = { add: enqueue, update: (_: ApiObject, object: ApiObject) => enqueue(object), delete: enqueue }
    this.#endpoints = scope.informer({ resource: resources.endpoints })
    this.#services = scope.informer({ resource: resources.services })
    this.#slices = scope.informer({ resource: resources.endpointSlices, indexers: { service: indexSliceByService } })
    this.#client = scope.client
    this.#expectations = scope.expectations()
    this.#endpoints.addHandler(handler)
    this.#services.addHandler(handler)
    const sliceChanged = (slice: EndpointSlice): void => {
      if (slice.metadata.labels?.[managedByLabel] === mirrorManager) queue.add(serviceKeyOf(slice))
    }
    this.#slices.addHandler({ add: sliceChanged, update: (_, slice) => sliceChanged(slice), delete: sliceChanged })
  }

  *#reconcile(key: string): Flow<ReconcileResult> {
    if (!this.#expectations.areMet(key)) return 'retry'
    const client = this.#client.expecting(this.#expectations.of(key))
    const existing = this.#slices.store
      .byIndex('service', key)
      .filter(({ metadata }) => metadata.labels?.[managedByLabel] === mirrorManager)
    const endpoints = this.#endpoints.store.get(key)
    const service = this.#services.store.get(key)
    const hasSelectorlessService = service !== undefined && Object.keys(service.spec.selector ?? {}).length === 0
    if (endpoints === undefined || isBeingDeleted(endpoints) || !hasSelectorlessService || !shouldMirror(endpoints)) {
      return (yield* removeSlices(client, existing)).length === 0 ? 'done' : 'retry'
    }
    let succeeded = true
    for (const type of ['IPv4', 'IPv6'] as const) {
      const slices = existing.filter(({ addressType }) => addressType === type)
      const groups = mirroredGroups(endpoints.subsets ?? [], type)
      // Endpoints without any address get no slice, not even an empty placeholder.
      const plan =
        groups.length === 0
          ? { create: [], update: [], remove: slices }
          : planSlices(groups, slices, endpointsPerSliceMax)
      if ((yield* writeSlices(client, plan, slices, type, sliceMetadataOf(endpoints))).length > 0) succeeded = false
    }
    return succeeded ? 'done' : 'retry'
  }
}

function sliceMetadataOf(endpoints: Endpoints): SliceMetadata {
  const { namespace = '', name = '', labels, annotations = {} } = endpoints.metadata
  return {
    namespace,
    service: name,
    labels: { ...labels, [serviceNameLabel]: name, [managedByLabel]: mirrorManager },
    annotations: Object.fromEntries(Object.entries(annotations).filter(([key]) => !annotationsToSkip.includes(key))),
    owner: { ...controllerReference(endpoints), apiVersion: 'v1', kind: 'Endpoints' }
  }
}

/** Handles one address family. Subsets with the same ports form one group. */
function mirroredGroups(subsets: readonly EndpointSubset[], type: AddressType): EndpointGroup[] {
  const groups = new Map<string, { ports: EndpointPort[]; endpoints: EndpointGroup['endpoints'][number][] }>()
  for (const { addresses = [], notReadyAddresses = [], ports = [] } of subsets) {
    const key = JSON.stringify(ports)
    const group = groups.get(key) ?? {
      ports: ports.map(({ name = '', ...rest }) => ({ name, ...rest })),
      endpoints: []
    }
    for (const address of [...addresses, ...notReadyAddresses]) {
      const { ip, hostname = '', nodeName, targetRef } = address
      if (ip.includes(':') !== (type === 'IPv6')) continue
      group.endpoints.push({
        addresses: [ip],
        conditions: { ready: addresses.includes(address) },
        ...(hostname === '' ? {} : { hostname }),
        ...(nodeName === undefined ? {} : { nodeName }),
        ...(targetRef === undefined ? {} : { targetRef })
      })
    }
    if (group.endpoints.length > 0) groups.set(key, group)
  }
  return [...groups.values()]
}
