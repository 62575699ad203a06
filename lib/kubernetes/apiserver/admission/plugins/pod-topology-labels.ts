// The PodTopologyLabels plugin copies a node's zone and region labels to its pods, so that they can be exposed to the
// containers (plugin/pkg/admission/podtopologylabels).

import { getOwn } from '../../../../runtime/std/index.js'
import { nodeKind, type Pod } from '../../../kinds/index.js'
import type { ApiObject } from '../../../object/index.js'
import { findEntry } from '../../storage/cache-lookup.js'
import type { AdmissionPlugin } from '../plugin.js'

const topologyLabels = ['topology.kubernetes.io/zone', 'topology.kubernetes.io/region']

export const podTopologyLabels: AdmissionPlugin = {
  name: 'PodTopologyLabels',
  gate: 'PodTopologyLabelsAdmission',
  // The labels of a Binding are copied to its pod.
  handles: [{ operations: ['CREATE'], group: '', resources: ['pods', 'pods/binding'] }],
  *admit(reader, { object }) {
    const { target, spec } = object as Partial<Pod> & {
      readonly target?: { readonly kind?: string; readonly name?: string }
    }
    const name = target?.kind === 'Node' ? target.name : spec?.nodeName
    if (object === undefined || name === undefined || name === '') return
    const labels = (yield* findEntry(reader, nodeKind, name))?.labels ?? {}
    const present = topologyLabels.filter(label => getOwn(labels, label) !== undefined)
    if (present.length === 0) return
    const { metadata } = object as ApiObject
    metadata.labels = {
      ...metadata.labels,
      ...Object.fromEntries(present.map(label => [label, labels[label] as string]))
    }
  }
}
