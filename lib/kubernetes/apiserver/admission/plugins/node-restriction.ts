// The NodeRestriction plugin, like upstream's, lets a kubelet modify only its own Node and the pods on it. It also
// forbids changes to that Node that could attract pods meant for other nodes.

import { ask, type Flow } from '../../../../runtime/actor/index.js'
import { getOwn } from '../../../../runtime/std/index.js'
import type { Node, Pod } from '../../../kinds/index.js'
import { isRestrictedNodeLabel } from '../../../names/index.js'
import { type ApiObject, errors, semanticEqual } from '../../../object/index.js'
import { nodeOfUser } from '../../authorization/node/node-authorizer.js'
import { getCachedCoreObject } from '../../remote/service-endpoints.js'
import type { CacheReader } from '../../storage/storage-dependencies.js'
import { freshTimeoutMs } from '../../storage/watch-cache/reflector.js'
import { restrictCertificateRequest } from '../certificates/node-restriction.js'
import { admissionForbidden } from '../forbidden-errors.js'
import type { Admission, AdmissionPlugin } from '../plugin.js'

const mirrorAnnotation = 'kubernetes.io/config.mirror'

export const nodeRestriction: AdmissionPlugin = {
  name: 'NodeRestriction',
  handles: [
    { operations: ['CREATE', 'DELETE'], group: '', resources: ['pods'] },
    { operations: ['UPDATE'], group: '', resources: ['pods/status'] },
    {
      operations: ['CREATE', 'UPDATE', 'DELETE'],
      group: 'certificates.k8s.io',
      resources: ['podcertificaterequests', 'podcertificaterequests/status']
    },
    { operations: ['CREATE'], group: '', resources: ['pods/eviction', 'serviceaccounts/token'] },
    { operations: ['CREATE', 'UPDATE', 'DELETE'], group: '', resources: ['nodes'] },
    { operations: ['UPDATE'], group: '', resources: ['nodes/status'] },
    { operations: ['CREATE'], group: 'coordination.k8s.io', resources: ['leases'] }
  ],
  validate(reader, admission) {
    const node = nodeOfUser(admission.call.user)
    if (node === undefined) return
    const { resource, subresource } = admission.call.target
    if (resource === 'podcertificaterequests') return restrictCertificateRequest(reader, admission, node)
    if (subresource === 'eviction' || subresource === 'token') return checkEvictionOrToken(reader, admission, node)
    const reason = resource === 'pods' ? checkPodWrite(admission, node) : checkNodeOrLeaseWrite(admission, node)
    if (reason !== undefined) throw admissionForbidden(admission, reason)
  }
}

function checkPodWrite({ operation, object, old }: Admission, node: string): string | undefined {
  const quoted = JSON.stringify(node)
  const { metadata, spec } = (old ?? object) as Pod
  if (operation === 'CREATE' && metadata.annotations?.[mirrorAnnotation] === undefined)
    return `pod does not have ${JSON.stringify(mirrorAnnotation)} annotation, node ${quoted} can only create mirror pods`
  if (operation === 'UPDATE' && spec.nodeName === node)
    return semanticEqual(object?.metadata.labels ?? {}, metadata.labels ?? {})
      ? undefined
      : `node ${quoted} cannot update labels through pod status`
  if (spec.nodeName === node) return undefined
  if (operation === 'UPDATE')
    return `node ${quoted} can only update pod status for pods with spec.nodeName set to itself`
  return `node ${quoted} can only ${operation === 'CREATE' ? 'create' : 'delete'} pods with spec.nodeName set to itself`
}

/** One check covers both, because a Node and its Lease have the same name. */
function checkNodeOrLeaseWrite({ call, operation, object, old }: Admission, node: string): string | undefined {
  const { name, resource } = call.target
  const targetName = name || (object?.metadata.name ?? '')
  const quoted = JSON.stringify(node)
  if (resource === 'leases')
    return targetName === node ? undefined : 'can only access node lease with the same name as the requesting node'
  if (targetName !== node) return `node ${quoted} is not allowed to modify node ${JSON.stringify(targetName)}`
  if (object === undefined) return undefined
  // A built-in kubelet also stands for the provider that labels a new node, so no pod finds the node without them.
  if (operation === 'CREATE' && call.isInternal) return undefined
  const labels = forbiddenLabelChanges(object.metadata.labels, old?.metadata.labels).join(', ')
  if (operation === 'CREATE')
    return labels === '' ? undefined : `node ${quoted} is not allowed to set the following labels: ${labels}`
  const [updated, before] = [object, old] as [Node, Node]
  if (!semanticEqual(updated.spec?.taints ?? [], before.spec?.taints ?? []))
    return `node ${quoted} is not allowed to modify taints`
  if (!semanticEqual(updated.metadata.ownerReferences ?? [], before.metadata.ownerReferences ?? []))
    return `node ${quoted} is not allowed to modify ownerReferences`
  return labels === '' ? undefined : `is not allowed to modify labels: ${labels}`
}

type Labels = Readonly<Record<string, string>>

function forbiddenLabelChanges(labels: Labels = {}, before: Labels = {}): string[] {
  const changed = Object.keys({ ...labels, ...before }).filter(key => getOwn(labels, key) !== getOwn(before, key))
  return changed.filter(isRestrictedNodeLabel).sort()
}

interface TokenRequest extends ApiObject {
  readonly spec?: {
    readonly boundObjectRef?: { readonly kind?: string; readonly name?: string; readonly uid?: string }
  }
}

function* checkEvictionOrToken(reader: CacheReader, admission: Admission, node: string): Flow<void> {
  const { namespace, name, subresource } = admission.call.target
  const isToken = subresource === 'token'
  const bound = (admission.object as TokenRequest).spec?.boundObjectRef
  if (isToken && (bound?.kind !== 'Pod' || !bound.name))
    throw admissionForbidden(admission, 'node requested token not bound to a pod')
  if (isToken && !bound?.uid)
    throw admissionForbidden(admission, 'node requested token with a pod binding without a uid')
  const podName = isToken ? (bound?.name ?? '') : name
  let pod = getCachedCoreObject<Pod>(reader, 'pods', namespace, podName)
  if (pod?.spec.nodeName === undefined) {
    // The cache may lag behind what the kubelet has already seen.
    yield* ask(reader.ctx.self, freshTimeoutMs, 'fresh')
    pod = getCachedCoreObject<Pod>(reader, 'pods', namespace, podName)
  }
  if (pod === undefined) throw errors.notFound({ group: '', resource: 'pods' }, podName)
  if (pod.spec.nodeName === node) return
  if (isToken) throw admissionForbidden(admission, 'node requested token bound to a pod scheduled on a different node')
  throw admissionForbidden(admission, `node ${node} can only evict pods with spec.nodeName set to itself`)
}
