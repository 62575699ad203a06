// Publishes simulated devices for nodes. A node annotated with `kabuki.dev/devices: gpu.example.com=4` gets four
// devices, described as kubernetes-sigs/dra-example-driver would describe them. The controller also creates a
// DeviceClass that is named after the driver and selects its devices.

import type { Flow } from '../../../runtime/actor/index.js'
import { type Recorder, resources } from '../../client/index.js'
import type { Device, Node, ResourceSlice } from '../../kinds/index.js'
import { dns1123SubdomainFaults, semanticEqual } from '../../object/index.js'
import type { ControllerDefinition, ControllerScope, Reconciled } from '../controller.js'

const annotation = 'kabuki.dev/devices'
/** Marks the ResourceSlices that this controller creates. The value is the node's name. */
const ownLabel = 'kabuki.dev/devices-of'
const devicesMax = 128 // The maximum number of devices in one ResourceSlice.

export const nodeDevicesController: ControllerDefinition = {
  name: 'node-devices-controller',
  interests: [
    { resource: resources.nodes, wants: ({ metadata }) => metadata.annotations?.[annotation] !== undefined },
    // Existing slices also start the controller, because the annotation may have been removed while it was not running.
    { resource: resources.resourceSlices, initialListOnly: true, wants: ({ metadata }) => metadata.labels?.[ownLabel] !== undefined }
  ],
  needs: [],
  start: scope => new NodeDevicesController(scope)
}

class NodeDevicesController {
  readonly #scope: ControllerScope
  readonly #recorder: Recorder
  readonly #nodes
  readonly #slices

  constructor(scope: ControllerScope) {
    this.#scope = scope
    this.#recorder = scope.recorder('node-devices')
    const queue = scope.loop({ reconcile: name => this.#reconcile(name) })
    const look = ({ metadata }: Node): void => queue.add(metadata.name ?? '')
    this.#nodes = scope.informer({ resource: resources.nodes, metadataOnly: true })
    const changed = (old: Node, node: Node): void => {
      if (old.metadata.annotations?.[annotation] !== node.metadata.annotations?.[annotation]) look(node)
    }
    this.#nodes.addHandler({ add: look, update: changed, delete: look })
    this.#slices = scope.informer({ resource: resources.resourceSlices, labelSelector: ownLabel })
    this.#slices.addHandler({ delete: ({ spec }) => queue.add(spec.nodeName ?? '') })
  }

  *#reconcile(name: string): Flow<Reconciled> {
    const { client } = this.#scope
    const node = this.#nodes.store.get(name)
    const text = node?.metadata.annotations?.[annotation] ?? ''
    const wanted = devicesOf(text)
    if (typeof wanted === 'string') {
      if (node !== undefined) this.#recorder.event(node, 'Warning', 'InvalidDevices', `${annotation}: ${wanted}`)
      return 'done'
    }
    const known = [...this.#slices.store.values()].filter(({ spec }) => spec.nodeName === name)
    for (const slice of known) {
      if (wanted.has(slice.spec.driver ?? '')) continue
      if (!(yield* client.delete(resources.resourceSlices, slice.metadata)).ok) return 'retry'
    }
    for (const [driver, count] of node === undefined ? [] : wanted) {
      const before = known.find(({ spec }) => spec.driver === driver)
      const devices = Array.from({ length: count }, (_, index) => deviceOf(driver, name, index))
      if (before !== undefined && semanticEqual(before.spec.devices ?? [], devices)) continue
      const slice = sliceOf(node as Node, driver, devices, before)
      const written =
        before === undefined ? yield* client.create(resources.resourceSlices, slice) : yield* client.update(resources.resourceSlices, slice)
      if (!written.ok && written.error.reason !== 'AlreadyExists') return 'retry'
      const made = yield* client.create(resources.deviceClasses, {
        metadata: { name: driver },
        spec: { selectors: [{ cel: { expression: `device.driver == '${driver}'` } }] }
      })
      if (!made.ok && made.error.reason !== 'AlreadyExists') return 'retry'
    }
    return 'done'
  }
}

/** Parses a value such as `gpu.example.com=4,nic.example.com=1`. Returns the device count per driver, or an error message. */
export function devicesOf(text: string): ReadonlyMap<string, number> | string {
  const found = new Map<string, number>()
  for (const part of text.split(',').filter(one => one.trim() !== '')) {
    const [driver = '', count = ''] = part.trim().split('=')
    if (dns1123SubdomainFaults(driver).length > 0) return `${JSON.stringify(driver)} is no name of a driver, such as gpu.example.com`
    if (!/^\d{1,3}$/.test(count) || Number(count) > devicesMax)
      return `${driver} needs a number of devices up to ${devicesMax}: ${driver}=4`
    found.set(driver, Number(count))
  }
  return found
}

const deviceOf = (driver: string, node: string, index: number): Device => ({
  name: `${driver.split('.')[0]}-${index}`,
  attributes: {
    index: { int: index },
    uuid: { string: `${driver.split('.')[0]}-${node}-${index}`.slice(0, 64) },
    model: { string: 'LATEST-GPU-MODEL' },
    driverVersion: { version: '1.0.0' }
  },
  capacity: { memory: { value: '80Gi' } }
})

function sliceOf({ metadata }: Node, driver: string, devices: Device[], before: ResourceSlice | undefined) {
  const { name = '', uid = '' } = metadata
  const pool = { name, generation: (before?.spec.pool?.generation ?? 0) + 1, resourceSliceCount: 1 }
  const own = {
    name: `${name}-${driver}`,
    labels: { [ownLabel]: name },
    ownerReferences: [{ apiVersion: 'v1', kind: 'Node', name, uid, controller: true }]
  }
  return { metadata: before?.metadata ?? own, spec: { driver, nodeName: name, pool, devices } }
}
