// The NodeDeclaredFeatureValidator and PodResizeValidator plugins reject a resize that the pod's node could never carry
// out (plugin/pkg/admission/nodedeclaredfeatures and podresize).

import type { Flow } from '../../../../runtime/actor/index.js'
import { type Node, nodeKind, type Pod, type ResourceRequirements } from '../../../kinds/index.js'
import { field, milliValue, quantity, StatusError, sameQuantities, unitValue } from '../../../object/index.js'
import { podTotals } from '../../../usage/index.js'
import { findEntry } from '../../storage/cache-lookup.js'
import type { CacheReader } from '../../storage/storage-dependencies.js'
import { admissionForbidden } from '../forbidden-errors.js'
import type { Admission, AdmissionPlugin } from '../plugin.js'

// A resize is the only pod update that can require a node feature.
const handles: AdmissionPlugin['handles'] = [{ operations: ['UPDATE'], group: '', resources: ['pods/resize'] }]

export const nodeDeclaredFeatureValidator: AdmissionPlugin = {
  name: 'NodeDeclaredFeatureValidator',
  gate: 'NodeDeclaredFeatures',
  handles,
  *validate(reader, admission) {
    const needed = featuresFor(admission.object as Pod, admission.old as Pod)
    const node = needed.length === 0 ? undefined : yield* nodeOf(reader, admission)
    if (node === undefined) return
    const missing = needed.filter(name => !node.status?.declaredFeatures?.includes(name)).join(', ')
    if (missing !== '')
      throw admissionForbidden(
        admission,
        `pod update requires features ${missing} which are not available on node "${node.metadata.name}"`
      )
  }
}

export const podResizeValidator: AdmissionPlugin = {
  name: 'PodResizeValidator',
  gate: 'PodResizeValidator',
  handles,
  *validate(reader, admission) {
    const node = yield* nodeOf(reader, admission)
    if (node === undefined) return
    const errorWithCause = (reason: string, message: string): StatusError => {
      const { status } = admissionForbidden(admission, message)
      return new StatusError({ ...status, details: { ...status.details, causes: [{ reason }] } })
    }
    const { name, labels } = node.metadata
    const os = labels?.['kubernetes.io/os'] ?? 'linux'
    if (os !== 'linux')
      throw errorWithCause(
        'UnsupportedPlatform',
        `pod resize is only supported on linux nodes, node "${name}" is "${os}"`
      )
    const requests = podTotals((admission.object as Pod).spec, 'requests')
    const shortages = Object.entries({ cpu: milliValue, memory: unitValue }).flatMap(([resource, count]) => {
      const [requested, allocatable] = [requests.get(resource), quantity(node.status?.allocatable?.[resource] ?? '0')]
      return requested !== undefined && requested.nano > allocatable.nano
        ? `${resource}, requested: ${count(requested)}, allocatable: ${count(allocatable)}`
        : []
    })
    if (shortages.length > 0)
      throw errorWithCause('NodeCapacity', `node didn't have enough allocatable resources: ${shortages.join('; ')}`)
  }
}

/** Returns undefined if the pod is unscheduled or its spec is unchanged. */
function* nodeOf(reader: CacheReader, admission: Admission): Flow<Node | undefined> {
  const { metadata, spec } = admission.object as Pod
  if (!spec.nodeName || metadata.generation === admission.old?.metadata.generation) return undefined
  const entry = yield* findEntry(reader, nodeKind, spec.nodeName)
  if (entry === undefined) throw admissionForbidden(admission, `node ${field.quote(spec.nodeName)} not found`)
  return entry.object() as Node
}

function featuresFor({ spec }: Pod, { spec: old }: Pod): string[] {
  const differ = (a?: ResourceRequirements, b?: ResourceRequirements): boolean =>
    !sameQuantities(a?.requests, b?.requests) || !sameQuantities(a?.limits, b?.limits)
  const resizesInitContainer = old.initContainers?.some(
    (container, index) =>
      container.restartPolicy !== 'Always' && differ(container.resources, spec.initContainers?.[index]?.resources)
  )
  return [
    ...(differ(spec.resources, old.resources) ? ['InPlacePodLevelResourcesVerticalScaling'] : []),
    ...(resizesInitContainer ? ['InPlacePodVerticalScalingInitContainers'] : [])
  ]
}
