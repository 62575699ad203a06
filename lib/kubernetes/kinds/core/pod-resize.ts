// Implements the `pods/resize` subresource, which can change only the CPU and memory of a pod and its containers
// (upstream's `podResizeStrategy` and `ValidatePodResize`).

import { getOwn } from '../../../runtime/std/index.js'
import { defaultGates, type Gates } from '../../feature-gates/index.js'
import { type ApiObject, type FieldError, semanticEqual } from '../../object/index.js'
import { keepSpecAndMetadata } from '../define-kind.js'
import { FieldValidator } from '../field-validator.js'
import type { SubresourceStrategy } from '../kind.js'
import { completePodResources, hasPodResources, qosClassOf } from './pod-resource-defaults.js'
import type { Container, Pod, PodSpec, ResourceList, ResourceRequirements } from './pod-spec-interfaces.js'
import { mirrorAnnotation } from './pod-spec-validation/annotations.js'

const containerLists = ['initContainers', 'containers'] as const
const resizable = ['cpu', 'memory']

export const resizeStrategy: SubresourceStrategy = {
  // As in upstream, the field manager owns all fields that it sends, although most of them are ignored.
  resetFields: {},
  prepare(object: ApiObject, old: ApiObject, gates = defaultGates): void {
    const [pod, before] = [object as Pod, old as Pod]
    const requestedSpec = pod.spec
    const { status } = before
    keepSpecAndMetadata(pod, before)
    pod.status = status ?? {}
    pod.spec = { ...before.spec }
    for (const list of containerLists) {
      const [requested = [], existing = []] = [requestedSpec[list], before.spec[list]]
      const hasDifferentContainers =
        requested.length !== existing.length || requested.some(({ name }, index) => name !== existing[index]?.name)
      const changed = hasDifferentContainers
        ? requested
        : existing.map((container, index) => withResources(container, requested[index] as Container))
      if (before.spec[list] !== undefined || hasDifferentContainers) pod.spec[list] = changed
    }
    const usesFixedDefaulting = gates.has('PodLevelResourcesFixDefaulting')
    if (gates.has('InPlacePodLevelResourcesVerticalScaling')) {
      if (requestedSpec.resources !== undefined) pod.spec.resources = requestedSpec.resources
      else if (!usesFixedDefaulting) delete pod.spec.resources
    }
    if (usesFixedDefaulting) completePodResources(pod.spec)
  },
  validate: (object, old, gates = defaultGates) => validateResize(object as Pod, old as Pod, gates)
}

function withResources(container: Container, { resources, resizePolicy }: Container): Container {
  const { resources: _resources, resizePolicy: _policy, ...rest } = container
  return { ...rest, ...(resources !== undefined && { resources }), ...(resizePolicy !== undefined && { resizePolicy }) }
}

function validateResize(pod: Pod, old: Pod, gates: Gates): readonly FieldError[] {
  const validator = new FieldValidator('', gates)
  const unsupported = resizeUnsupportedReason(old, gates)
  if (unsupported !== undefined) {
    validator.forbidden('', unsupported)
    return validator.errors
  }
  if (qosClassOf(pod.spec, gates) !== (old.status?.qosClass ?? qosClassOf(old.spec, gates))) {
    validator.invalid('spec', pod.status?.qosClass ?? '', 'Pod QOS Class may not change as a result of resizing')
  }
  // A kubelet that can resize reports the resources of its running containers.
  const running = old.status?.containerStatuses?.find(({ state }) => state?.running !== undefined)
  if (running !== undefined && running.resources === undefined)
    validator.forbidden('spec', 'Pod running on node without support for resize')
  const hasPodLevelResources = hasPodResources(pod.spec) || hasPodResources(old.spec)
  if (hasPodLevelResources && !gates.has('InPlacePodLevelResourcesVerticalScaling')) {
    const gate = 'InPlacePodLevelResourcesVerticalScalingEnabled'
    validator.forbidden(
      '',
      `resize of pods with pod-level resources is forbidden when ${gate} feature gate is disabled`
    )
    return validator.errors
  }
  if (hasPodLevelResources) checkPodLevelResize(validator, pod.spec, old.spec)
  for (const list of containerLists) {
    const [updated = [], before = []] = [pod.spec[list], old.spec[list]]
    if (updated.length !== before.length) {
      validator.forbidden(`spec.${list}`, `${list} may not be added or removed on resize`)
      return validator.errors
    }
    for (const [index, container] of updated.entries())
      checkContainer(validator, `spec.${list}[${index}]`, container, before[index] as Container, list)
  }
  const podResourcesToggled =
    !hasPodLevelResources && (pod.spec.resources === undefined) !== (old.spec.resources === undefined)
  if (podResourcesToggled && validator.errors.length === 0)
    validator.forbidden('spec', 'only cpu and memory resources are mutable')
  return validator.errors
}

function resizeUnsupportedReason({ metadata, spec }: Pod, gates: Gates): string | undefined {
  if (hasPodResources(spec) && !gates.has('PodResizeNamesGate'))
    return 'pods with pod-level resources cannot be resized'
  if (metadata.annotations?.[mirrorAnnotation] !== undefined) return 'static pods cannot be resized'
  return spec.os?.name === 'windows' ? 'windows pods cannot be resized' : undefined
}

function checkContainer(
  validator: FieldValidator,
  path: string,
  container: Container,
  old: Container,
  list: (typeof containerLists)[number]
): void {
  if (container.name !== old.name)
    return validator.forbidden(`${path}.name`, `${list} may not be renamed or reordered on resize`)
  const { gates } = validator
  const runsOnce = list === 'initContainers' && old.restartPolicy !== 'Always'
  if (runsOnce && !gates.has('InPlacePodVerticalScalingInitContainers')) {
    if (!semanticEqual(container, old))
      validator.forbidden('spec', 'resources for non-sidecar init containers are immutable')
    return
  }
  const [updated = {}, before = {}] = [container.resources, old.resources]
  checkNoneRemoved(validator, path, 'resource', updated, before)
  // Without `PodResizeKeepsClaims`, upstream cannot resize a pod whose containers have claims.
  const keepsClaims = semanticEqual(gates.has('PodResizeKeepsClaims') ? updated.claims : undefined, before.claims)
  if (
    !keepsClaims ||
    !semanticEqual(container.resizePolicy, old.resizePolicy) ||
    !areOtherResourcesUnchanged(updated, before)
  ) {
    if (list === 'containers') validator.forbidden('spec', 'only cpu and memory resources are mutable')
    else if (gates.has('PodErrorsReworded'))
      validator.forbidden(path, 'only cpu and memory resources for init or sidecar containers are mutable')
    else validator.forbidden('spec', 'only cpu and memory resources for sidecar containers are mutable')
  }
  if (
    runsOnce &&
    container.resizePolicy?.some(policy => policy.restartPolicy === 'RestartContainer') &&
    !semanticEqual(container, old)
  )
    validator.forbidden(path, 'non-sidecar init containers with a resize policy of RestartContainer cannot be resized')
}

function checkPodLevelResize(
  validator: FieldValidator,
  { resources: updated }: PodSpec,
  { resources: before = {} }: PodSpec
): void {
  if (updated === undefined) return validator.forbidden('spec.resources', 'pod-level resources cannot be removed')
  checkNoneRemoved(validator, 'spec', 'pod-level resource', updated, before)
  if (updated.claims !== undefined || !areOtherResourcesUnchanged(updated, before))
    validator.forbidden('spec', 'only cpu and memory resources are mutable at pod-level')
}

function checkNoneRemoved(
  validator: FieldValidator,
  path: string,
  label: string,
  updated: ResourceRequirements,
  before: ResourceRequirements
): void {
  for (const kind of ['requests', 'limits'] as const) {
    const isRemoved = Object.keys(before[kind] ?? {}).some(name => getOwn(updated[kind], name) === undefined)
    if (isRemoved) validator.forbidden(`${path}.resources.${kind}`, `${label} ${kind} cannot be removed`)
  }
}

const areOtherResourcesUnchanged = (updated: ResourceRequirements, before: ResourceRequirements): boolean =>
  semanticEqual(nonResizable(updated.requests), nonResizable(before.requests)) &&
  semanticEqual(nonResizable(updated.limits), nonResizable(before.limits))

const nonResizable = (resources: ResourceList = {}): ResourceList =>
  Object.fromEntries(Object.entries(resources).filter(([name]) => !resizable.includes(name)))
