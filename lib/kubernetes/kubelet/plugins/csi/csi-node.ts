// Records a node's CSI drivers in its CSINode and Node objects (upstream's nodeinfomanager).

import type { Flow } from '../../../../runtime/actor/index.js'
import { getOwn } from '../../../../runtime/std/index.js'
import { type ApiClient, isAlreadyExists, isNotFound, resources } from '../../../client/index.js'
import type { CSINodeDriver, Node } from '../../../kinds/index.js'
import type { CsiNodeInfo } from './messages.js'

const idsAnnotation = 'csi.volume.kubernetes.io/nodeid'
const triesMax = 8
const countMax = 2 ** 31 - 1

export class CsiNodeInfoWriter {
  readonly #client: ApiClient
  readonly #node: string
  readonly #isCountMutable: boolean

  constructor(client: ApiClient, node: string, isCountMutable: boolean) {
    this.#isCountMutable = isCountMutable
    this.#client = client
    this.#node = node
  }

  /** Returns an error message, or an empty string on success. */
  *install(driver: string, { nodeId, maxVolumesPerNode, accessibleTopology }: CsiNodeInfo): Flow<string> {
    if (nodeId === '') return 'error adding CSI driver node info: driverNodeID must not be empty'
    const topology = Object.fromEntries((accessibleTopology?.segments ?? []).map(({ key, value }) => [key, value]))
    const nodeError = yield* this.#updateNode(driver, nodeId, topology)
    if (nodeError !== '') return `error updating Node object with CSI driver node info: ${nodeError}`
    const entry: CSINodeDriver = {
      name: driver,
      nodeID: nodeId,
      topologyKeys: Object.keys(topology).sort(),
      ...(maxVolumesPerNode > 0 && { allocatable: { count: Math.min(maxVolumesPerNode, countMax) } })
    }
    const error = yield* this.#updateCsiNode(driver, entry)
    return error === '' ? '' : `error updating CSINode object with CSI driver node info: ${error}`
  }

  *uninstall(driver: string): Flow<void> {
    yield* this.#updateCsiNode(driver, undefined)
    yield* this.#updateNode(driver, undefined, {})
  }

  *#updateNode(driver: string, id: string | undefined, topology: Readonly<Record<string, string>>): Flow<string> {
    const found = yield* this.#client.get(resources.nodes, { name: this.#node })
    if (!found.ok) return found.error.message
    const { labels = {} } = found.value.metadata
    for (const [key, value] of Object.entries(topology)) {
      const existing = getOwn(labels, key) ?? value
      if (existing !== value)
        return `detected topology value collision: driver reported "${key}":"${value}" but existing label is "${key}":"${existing}"`
    }
    const { [driver]: _old, ...others } = idsOf(found.value)
    const ids = id === undefined ? others : { ...others, [driver]: id }
    const annotations = { [idsAnnotation]: Object.keys(ids).length === 0 ? null : JSON.stringify(ids) }
    const patched = yield* this.#client.patch(
      resources.nodes,
      { name: this.#node },
      { metadata: { annotations, labels: topology } }
    )
    return patched.ok ? '' : patched.error.message
  }

  /**
   * A driver's entry is immutable, except for its volume count since 1.35. An entry that differs is therefore removed
   * first and then added again.
   */
  *#updateCsiNode(driver: string, entry: CSINodeDriver | undefined): Flow<string> {
    let error = ''
    for (let tries = 0; tries < triesMax; tries++) {
      const found = yield* this.#client.get(resources.csiNodes, { name: this.#node })
      if (!found.ok && !isNotFound(found)) return found.error.message
      const old = found.ok ? (found.value.spec.drivers ?? []) : []
      const existing = old.find(({ name }) => name === driver)
      if (entry === undefined ? existing === undefined : existing !== undefined && isSame(existing, entry)) return ''
      const drivers = old.filter(candidate => candidate !== existing)
      if (
        entry !== undefined &&
        (existing === undefined || (this.#isCountMutable && isSame(withoutCount(existing), withoutCount(entry))))
      )
        drivers.push(entry)
      const written = found.ok
        ? yield* this.#client.update(resources.csiNodes, { ...found.value, spec: { drivers } })
        : yield* this.#create(drivers)
      if (!written.ok && written.error.reason !== 'Conflict' && !isAlreadyExists(written)) return written.error.message
      error = written.ok ? '' : written.error.message
    }
    return error
  }

  *#create(drivers: CSINodeDriver[]) {
    const node = yield* this.#client.get(resources.nodes, { name: this.#node })
    if (!node.ok) return node
    const owner = { apiVersion: 'v1', kind: 'Node', name: this.#node, uid: node.value.metadata.uid ?? '' }
    return yield* this.#client.create(resources.csiNodes, {
      metadata: { name: this.#node, ownerReferences: [owner] },
      spec: { drivers }
    })
  }
}

const withoutCount = ({ allocatable: _, ...entry }: CSINodeDriver): CSINodeDriver => entry

function isSame(a: CSINodeDriver, b: CSINodeDriver): boolean {
  const fingerprint = ({ nodeID, allocatable, topologyKeys = [] }: CSINodeDriver): string =>
    JSON.stringify([nodeID, allocatable?.count ?? 0, topologyKeys.toSorted()])
  return fingerprint(a) === fingerprint(b)
}

function idsOf({ metadata }: Node): Readonly<Record<string, string>> {
  try {
    return JSON.parse(metadata.annotations?.[idsAnnotation] ?? '{}')
  } catch {
    return {}
  }
}
