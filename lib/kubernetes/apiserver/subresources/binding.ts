// Serves pods/binding, which assigns a pod to a node. A pod can be bound only once.

import type { Flow } from '../../../runtime/actor/index.js'
import { type Pod, validateBinding, validateBoundAnnotations } from '../../kinds/index.js'
import { type ApiObject, errors, type FieldError, formatTime } from '../../object/index.js'
import type { ExpectedType } from '../request/decoding.js'
import type { HttpReply, ResourceCall } from '../request/resource-request-and-response.js'
import { statusReply } from '../request/serializer.js'
import { admitSubresourceBody } from '../verbs/create.js'
import {
  type CurrentObject,
  guaranteedUpdate,
  preconditionFailure,
  type UpdateDecision
} from '../verbs/guaranteed-update.js'
import type { SubresourceRegistry } from './handlers.js'

const expected: ExpectedType = { apiVersion: 'v1', kind: 'Binding', schemaName: 'io.k8s.api.core.v1.Binding' }
const bindingResource = { group: '', resource: 'pods/binding' }

interface Binding extends ApiObject {
  target: { kind?: string; name?: string }
}

export function* bind(registry: SubresourceRegistry, call: ResourceCall): Flow<HttpReply> {
  // Do not clear the system fields, because the Binding's UID is a precondition.
  const admission = yield* admitSubresourceBody(registry, call, expected, () => undefined)
  const { dryRun } = admission
  const binding = admission.object as Binding
  const { target, resource } = call
  if (binding.metadata.name !== target.name)
    throw errors.badRequest('name in URL does not match name in Binding object')
  throwIfInvalid(target.name, validateBinding(binding, registry.gates))
  yield* registry.admission.validate(admission)
  const changed = yield* guaranteedUpdate(registry, call, dryRun, current =>
    assignNode(registry, target.name, binding, current)
  )
  if (changed === undefined) throw errors.notFound(resource.groupResource, target.name)
  return statusReply({ kind: 'Status', apiVersion: 'v1', metadata: {}, status: 'Success', code: 201 })
}

function* assignNode(
  registry: SubresourceRegistry,
  name: string,
  binding: Binding,
  current: CurrentObject
): Flow<UpdateDecision> {
  const pod = current.object as Pod
  const conflict = (message: string) => errors.conflict(bindingResource, name, message)
  const { uid, resourceVersion, annotations, labels } = binding.metadata
  const preconditionError = preconditionFailure(current, uid || undefined, resourceVersion || undefined)
  if (preconditionError !== undefined) throw conflict(preconditionError)
  if (pod.metadata.deletionTimestamp !== undefined)
    throw conflict(`pod ${name} is being deleted, cannot be assigned to a host`)
  if (pod.spec.nodeName) throw conflict(`pod ${name} is already assigned to node ${JSON.stringify(pod.spec.nodeName)}`)
  if ((pod.spec.schedulingGates ?? []).length > 0) throw conflict(`pod ${name} has non-empty .spec.schedulingGates`)
  pod.spec.nodeName = binding.target.name ?? ''
  if (annotations !== undefined) {
    const old = { ...pod.metadata }
    pod.metadata.annotations = { ...pod.metadata.annotations, ...annotations }
    if (registry.gates.has('BindingMetadataValidated')) throwIfInvalid('', validateBoundAnnotations(pod, old))
  }
  if (labels !== undefined && registry.gates.has('PodTopologyLabelsAdmission'))
    pod.metadata.labels = { ...pod.metadata.labels, ...labels }
  const status = pod.status ?? {}
  const now = formatTime(registry.ctx.clusterMs)
  const conditions = (status.conditions ?? []).filter(condition => condition.type !== 'PodScheduled')
  status.conditions = [...conditions, { type: 'PodScheduled', status: 'True', lastTransitionTime: now }]
  pod.status = status
  if (registry.gates.has('ClearingNominatedNodeNameAfterBinding')) delete pod.status.nominatedNodeName
  // As upstream, the fields that a binding sets get no field manager.
  return { kind: 'store', object: pod }
}

function throwIfInvalid(name: string, fieldErrors: readonly FieldError[]): void {
  if (fieldErrors.length > 0) throw errors.invalid({ group: '', kind: 'Binding' }, name, fieldErrors)
}
