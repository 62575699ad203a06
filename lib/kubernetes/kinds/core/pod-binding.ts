// Binding a pod to a node: what POST pods/binding does to the pod (upstream's BindingREST).

import type { Gates } from '../../gates/index.js'
import {
  type Condition,
  dns1123SubdomainFaults,
  errors,
  type FieldError,
  field,
  type ObjectMeta,
  type StatusError,
  setCondition,
  validateAnnotations
} from '../../object/index.js'
import { Faults } from '../faults.js'
import { checkPodAnnotations } from './pod-rules/annotations.js'
import type { Binding, Pod } from './pod-spec.js'
import { checkFixedAnnotations } from './pod-update.js'

export type BindingResult = { readonly ok: true; readonly pod: Pod } | { readonly ok: false; readonly error: StatusError }

/** The pod on its node. A pod has one node in its life: binding it again is a conflict. The pod given is not changed. */
export function bindPod(pod: Pod, binding: Binding, nowMs: number): BindingResult {
  const name = pod.metadata.name ?? ''
  const node = binding.target?.name ?? ''
  const faults = new Faults('target')
  if (binding.target?.kind && binding.target.kind !== 'Node') faults.notSupported('kind', binding.target.kind, ['Node', '<empty>'])
  faults.matchNeeded('name', node, dns1123SubdomainFaults)
  if (faults.errors.length > 0) return { ok: false, error: errors.invalid({ group: '', kind: 'Binding' }, name, faults.errors) }
  const why = refusal(pod, name)
  if (why !== undefined) return { ok: false, error: errors.conflict({ group: '', resource: 'pods/binding' }, name, why) }
  const annotations = { ...pod.metadata.annotations, ...binding.metadata.annotations }
  const conditions = setCondition(pod.status?.conditions, { type: 'PodScheduled', status: 'True' }, nowMs).map(scheduled)
  const { nominatedNodeName: _nominated, ...status } = pod.status ?? {}
  const bound: Pod = {
    ...pod,
    metadata: { ...pod.metadata, ...(Object.keys(annotations).length === 0 ? {} : { annotations }) },
    spec: { ...pod.spec, nodeName: node },
    status: { ...status, conditions }
  }
  return { ok: true, pod: bound }
}

export function validateBinding({ metadata, target }: Binding, gates: Gates): readonly FieldError[] {
  const faults = new Faults('', gates)
  const isNode = !target?.kind || target.kind === 'Node'
  if (!isNode) faults.notSupported('target.kind', target.kind, ['Node', '<empty>'])
  faults.needs('target.name', target?.name)
  if (isNode && gates.has('BindingNodeNameValidated')) faults.matchGiven('target.name', target?.name, dns1123SubdomainFaults)
  if (!gates.has('BindingMetadataValidated')) return faults.errors
  faults.errors.push(...validateAnnotations(metadata.annotations, 'metadata.annotations'))
  faults.labels('metadata.labels', metadata.labels)
  return faults.errors
}

/** Expects a pod that already has its Binding's annotations. */
export function validateBoundAnnotations({ metadata, spec }: Pod, old: ObjectMeta): readonly FieldError[] {
  const faults = new Faults()
  faults.within('metadata', metadata, checkFixedAnnotations, old)
  faults.within('metadata', metadata.annotations, checkPodAnnotations, spec)
  return [...faults.errors, ...validateAnnotations(metadata.annotations, 'metadata.annotations')]
}

function refusal(pod: Pod, name: string): string | undefined {
  if (pod.metadata.deletionTimestamp !== undefined) return `pod ${name} is being deleted, cannot be assigned to a host`
  if (pod.spec.nodeName) return `pod ${name} is already assigned to node ${field.quote(pod.spec.nodeName)}`
  if ((pod.spec.schedulingGates ?? []).length > 0) return `pod ${name} has non-empty .spec.schedulingGates`
  return undefined
}

/** Why it was not scheduled before does not matter any more. */
function scheduled(condition: Condition): Condition {
  if (condition.type !== 'PodScheduled') return condition
  const { reason: _reason, message: _message, ...rest } = condition
  return rest
}
