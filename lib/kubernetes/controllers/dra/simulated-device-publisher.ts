// Publishes simulated devices for nodes. A node annotated with `kabuki.dev/devices: gpu.example.com=4` gets four
// devices, described as kubernetes-sigs/dra-example-driver would describe them. The controller also creates a
// DeviceClass that is named after the driver and selects its devices.

import type { Flow } from '../../../runtime/actor/index.js'
import { type EventRecorder, resources } from '../../client/index.js'
import type { Device, Node, ResourceSlice } from '../../kinds/index.js'
import { dns1123SubdomainErrors, semanticEqual } from '../../object/index.js'
import { events, rule } from '../../roles/index.js'
import type { ControllerDefinition, ControllerScope, ReconcileResult } from '../controller-framework.js'

const devicesAnnotation = 'kabuki.dev/devices'
/** Marks the ResourceSlices that this controller creates. The value is the node's name. */
const nodeNameLabel = 'kabuki.dev/devices-of'
const devicesMax = 128 // The maximum number of devices in one ResourceSlice.

const isPublished = ({ metadata }: ResourceSlice): boolean => metadata.labels?.[nodeNameLabel] !== undefined

export const nodeDevicesController: ControllerDefinition = {
  name: 'node-devices-controller',
  extraRules: [
    rule('create update delete', 'resource.k8s.io', 'resourceslices'),
    rule('create', 'resource.k8s.io', 'deviceclasses'),
    events
  ],
  startTriggers: [
    { resource: resources.nodes, filter: ({ metadata }) => metadata.annotations?.[devicesAnnotation] !== undefined },
    // Existing slices also start the controller, because the annotation may have been removed while it was not running.
    {
      resource: resources.resourceSlices,
      filter: isPublished
    }
  ],
  start: scope => new NodeDevicesController(scope)
}

class NodeDevicesController {
  readonly #scope: ControllerScope
  readonly #recorder: EventRecorder
  readonly #nodes
  readonly #slices

  constructor(scope: ControllerScope) {
    this.#scope = scope
    this.#recorder = scope.recorder('node-devices')
    const queue = scope.loop({ reconcile: name => this.#reconcile(name) })
    const enqueue = ({ metadata }: Node): void => queue.add(metadata.name ?? '')
    this.#nodes = scope.informer({ resource: resources.nodes })
    const onNodeUpdate = (old: Node, node: Node): void => {
      if (old.metadata.annotations?.[devicesAnnotation] !== node.metadata.annotations?.[devicesAnnotation])
        enqueue(node)
    }
    this.#nodes.addHandler({ add: enqueue, update: onNodeUpdate, delete: enqueue })
    this.#slices = scope.informer({ resource: resources.resourceSlices })
    this.#slices.addHandler({ delete: ({ spec }) => queue.add(spec.nodeName ?? '') })
  }

  *#reconcile(name: string): Flow<ReconcileResult> {
    const client = this.#scope.cachingClient
    const node = this.#nodes.store.get(name)
    const text = node?.metadata.annotations?.[devicesAnnotation] ?? ''
    const desired = parseDeviceCounts(text)
    if (typeof desired === 'string') {
      if (node !== undefined)
        this.#recorder.event(node, 'Warning', 'InvalidDevices', `${devicesAnnotation}: ${desired}`)
      return 'done'
    }
    const existingSlices = [...this.#slices.store.values()].filter(
      slice => isPublished(slice) && slice.spec.nodeName === name
    )
    for (const slice of existingSlices) {
      if (desired.has(slice.spec.driver ?? '')) continue
      const reason = `${name} no longer had devices of ${slice.spec.driver}`
      if (!(yield* this.#scope.because({ reason }, client.delete(resources.resourceSlices, slice.metadata))).ok)
        return 'retry'
    }
    for (const [driver, count] of node === undefined ? [] : desired) {
      const existing = existingSlices.find(({ spec }) => spec.driver === driver)
      const devices = Array.from({ length: count }, (_, index) => buildDevice(driver, name, index))
      if (existing !== undefined && semanticEqual(existing.spec.devices ?? [], devices)) continue
      const slice = buildResourceSlice(node as Node, driver, devices, existing)
      const written =
        existing === undefined
          ? yield* client.create(resources.resourceSlices, slice)
          : yield* client.update(resources.resourceSlices, slice)
      if (!written.ok && written.error.reason !== 'AlreadyExists') return 'retry'
      const created = yield* client.create(resources.deviceClasses, {
        metadata: { name: driver },
        spec: { selectors: [{ cel: { expression: `device.driver == '${driver}'` } }] }
      })
      if (!created.ok && created.error.reason !== 'AlreadyExists') return 'retry'
    }
    return 'done'
  }
}

/**
 * Parses a value such as `gpu.example.com=4,nic.example.com=1`. Returns the device count per driver, or an error
 * message.
 */
export function parseDeviceCounts(text: string): ReadonlyMap<string, number> | string {
  const counts = new Map<string, number>()
  for (const entry of text.split(',').filter(item => item.trim() !== '')) {
    const [driver = '', count = ''] = entry.trim().split('=')
    if (dns1123SubdomainErrors(driver).length > 0)
      return `${JSON.stringify(driver)} is no name of a driver, such as gpu.example.com`
    if (!/^\d{1,3}$/.test(count) || Number(count) > devicesMax)
      return `${driver} needs a number of devices up to ${devicesMax}: ${driver}=4`
    counts.set(driver, Number(count))
  }
  return counts
}

const buildDevice = (driver: string, node: string, index: number): Device => ({
  name: `${driver.split('.')[0]}-${index}`,
  attributes: {
    index: { int: index },
    uuid: { string: `${driver.split('.')[0]}-${node}-${index}`.slice(0, 64) },
    model: { string: 'LATEST-GPU-MODEL' },
    driverVersion: { version: '1.0.0' }
  },
  capacity: { memory: { value: '80Gi' } }
})

function buildResourceSlice(
  { metadata }: Node,
  driver: string,
  devices: Device[],
  existing: ResourceSlice | undefined
) {
  const { name = '', uid = '' } = metadata
  const pool = { name, generation: (existing?.spec.pool?.generation ?? 0) + 1, resourceSliceCount: 1 }
  const newMetadata = {
    name: `${name}-${driver}`,
    labels: { [nodeNameLabel]: name },
    ownerReferences: [{ apiVersion: 'v1', kind: 'Node', name, uid, controller: true }]
  }
  return { metadata: existing?.metadata ?? newMetadata, spec: { driver, nodeName: name, pool, devices } }
}
