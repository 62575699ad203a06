// Recognises Cluster Autoscaler and Karpenter in an export. A cloud may run them out of sight, and then only their
// marks show them.

import type { Node, Pod } from '../../../kubernetes/kinds/index.js'
import type { ClusterExport } from '../../exports/index.js'
import type { ManifestObject } from '../../manifests/index.js'

const nodeMark = /^(karpenter\.(sh|k8s\.aws|azure\.com)|cluster-autoscaler\.kubernetes\.io)\/|ClusterAutoscaler$/
const image = /(^|\/)(cluster-autoscaler|karpenter)([/:@-]|$)/
const statusObjects = ['ConfigMap cluster-autoscaler-status', 'Lease cluster-autoscaler']

export function hasNodeAutoscaler({ objects, leftOut }: ClusterExport): boolean {
  return (
    objects.some(showsAutoscaler) ||
    leftOut.some(
      ({ apiVersion, kind, name }) => apiVersion.startsWith('karpenter.') || statusObjects.includes(`${kind} ${name}`)
    )
  )
}

function showsAutoscaler(object: ManifestObject): boolean {
  if (object.kind === 'Pod') return (object as Pod).spec.containers.some(each => image.test(each.image ?? ''))
  if (object.kind !== 'Node') return statusObjects.includes(`${object.kind} ${object.metadata.name}`)
  const { metadata, spec } = object as Node
  const keys = [
    ...Object.keys({ ...metadata.labels, ...metadata.annotations }),
    ...(spec?.taints ?? []).map(taint => taint.key)
  ]
  return keys.some(key => nodeMark.test(key))
}
