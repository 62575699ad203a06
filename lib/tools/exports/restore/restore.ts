// Decides what a new cluster's store and machines hold, so that it starts as an exported one was.

import { defaultVersion, type GateConfig, versionKey } from '../../../kubernetes/feature-gates/index.js'
import type { Kind } from '../../../kubernetes/kinds/index.js'
import { type ApiObject, cloneJson, type Schemas, withZeros } from '../../../kubernetes/object/index.js'
import type { ActorArgsByName, MachineSpec } from '../../../kubernetes/topology/index.js'
import { packValue } from '../../../runtime/std/index.js'
import { Mvcc } from '../../../store/mvcc/index.js'
import type { ClusterExport } from '../cluster-export.js'
import { ObjectDecoder } from '../decoder.js'
import { ObjectSet } from '../object-set.js'
import { assignAddresses } from './addresses.js'
import { addAttachments } from './attachments.js'
import { containerReportsOf, withContainers } from './containers.js'
import { postponeDeadlines, skipMissedSchedules } from './deadlines.js'
import { addRevisions } from './revisions.js'

export interface RestoreTarget {
  /** The version may differ from that of the export. */
  readonly config: GateConfig
  readonly schemas: Schemas
  readonly machines: readonly MachineSpec[]
  /** The range of the primary IP family. */
  readonly serviceRange: string
  /** The time on the cluster's clock. */
  readonly nowMs: number
}

export interface RestoredExport {
  /** The state with which each member of the store begins. */
  readonly mvcc: Mvcc
  /** The target's machines, for their first start. */
  readonly machines: readonly MachineSpec[]
}

const encoder = new TextEncoder()

/** The export does not change. */
export function restoreExport(source: ClusterExport, target: RestoreTarget): RestoredExport {
  const { config, schemas, machines, serviceRange, nowMs } = target
  const decoder = new ObjectDecoder(config, schemas)
  const objects = new ObjectSet(
    source.objects.map(object => decoder.decode(decoder.kindOf(object) as Kind, cloneJson(object)))
  )
  const prefixesByNode = prefixesOf(machines)
  removeNodes(objects, new Set(source.nodes.map(({ name }) => name).filter(name => !prefixesByNode.has(name))))
  assignAddresses(objects, prefixesByNode, serviceRange)
  addRevisions(objects)
  addAttachments(objects)
  postponeDeadlines(objects, nowMs - source.takenAtMs)
  skipMissedSchedules(objects, nowMs)
  const podsByNode = Map.groupBy(objects.list('Pod'), ({ spec }) => spec.nodeName)
  const containersOn = (node: string) => (podsByNode.get(node) ?? []).flatMap(pod => containerReportsOf(pod, nowMs))
  const mvcc = new Mvcc()
  const put = (key: string, value: object): void =>
    void mvcc.apply({ type: 'put', key, value: packValue(encoder.encode(JSON.stringify(value))) })
  const { kubernetesVersion = defaultVersion } = config
  if (kubernetesVersion !== defaultVersion) put(versionKey, { kubernetesVersion })
  for (const object of objects.all()) {
    const kind = decoder.kindOf(object) as Kind
    put(keyOf(kind, object), withZeros(schemas, kind.schemaName, inStoredOrder(object)))
  }
  return { mvcc, machines: machines.map(machine => withContainers(machine, containersOn(machine.name))) }
}

function prefixesOf(machines: readonly MachineSpec[]): Map<string, string[]> {
  const kubelets = machines.flatMap(({ children }) => children).filter(({ actor }) => actor === 'kubelet')
  const entries = kubelets.map(({ args }) => args as ActorArgsByName['kubelet'])
  return new Map(entries.map(({ node, podPrefix, twinPrefix }) => [node, [podPrefix, twinPrefix ?? []].flat()]))
}

/** A pool that was made smaller starts without some nodes, and controllers replace their pods. */
function removeNodes(objects: ObjectSet, names: ReadonlySet<string | undefined>): void {
  for (const node of [...objects.list('Node'), ...objects.list('CSINode')])
    if (names.has(node.metadata.name)) objects.delete(node)
  for (const pod of objects.list('Pod')) if (names.has(pod.spec.nodeName)) objects.delete(pod)
}

const keyOf = ({ storagePrefix }: Kind, { metadata: { namespace, name } }: ApiObject): string =>
  ['/registry', storagePrefix, namespace ?? [], name].flat().join('/')

/** The API server reads an object without parsing it if it begins with these fields. */
const inStoredOrder = ({ kind, apiVersion, metadata, ...others }: ApiObject): ApiObject => ({
  kind,
  apiVersion,
  metadata,
  ...others
})
