// Implements the `pods/resize` subresource, which can change only the CPU and memory of a pod and its containers
// (upstream's `podResizeStrategy` and `ValidatePodResize`).

import { getOwn } from '../../../runtime/std/index.js'
import { defaultGates, type Gates } from '../../gates/index.js'
import { type ApiObject, type FieldError, semanticEqual } from '../../object/index.js'
import { keepAllBeside } from '../definition.js'
import { Faults } from '../faults.js'
import type { Part } from '../kind.js'
import { completePodResources, hasPodResources, qualityOf } from './pod-resources.js'
import { mirrorAnnotation } from './pod-rules/annotations.js'
import type { Container, Pod, PodSpec, ResourceList, ResourceRequirements } from './pod-spec.js'

const lists = ['initContainers', 'containers'] as const
const resizable = ['cpu', 'memory']

export const resizePart: Part = {
  resets: {}, // As in upstream, the field manager owns all fields that it sends, although most of them are ignored.
  prepare(object: ApiObject, old: ApiObject, gates = defaultGates): void {
    const [pod, before] = [object as Pod, old as Pod]
    const asked = pod.spec
    const { status } = before
    keepAllBeside(pod, before)
    pod.status = status ?? {}
    pod.spec = { ...before.spec }
    for (const list of lists) {
      const [wanted = [], had = []] = [asked[list], before.spec[list]]
      const isOther = wanted.length !== had.length || wanted.some(({ name }, index) => name !== had[index]?.name)
      const changed = isOther ? wanted : had.map((container, index) => resized(container, wanted[index] as Container))
      if (before.spec[list] !== undefined || isOther) pod.spec[list] = changed
    }
    const isCompleted = gates.has('PodLevelResourcesFixDefaulting')
    if (gates.has('InPlacePodLevelResourcesVerticalScaling')) {
      if (asked.resources !== undefined) pod.spec.resources = asked.resources
      else if (!isCompleted) delete pod.spec.resources
    }
    if (isCompleted) completePodResources(pod.spec)
  },
  validate: (object, old, gates = defaultGates) => validateResize(object as Pod, old as Pod, gates)
}

function resized(container: Container, { resources, resizePolicy }: Container): Container {
  const { resources: _resources, resizePolicy: _policy, ...rest } = container
  return { ...rest, ...(resources !== undefined && { resources }), ...(resizePolicy !== undefined && { resizePolicy }) }
}

function validateResize(pod: Pod, old: Pod, gates: Gates): readonly FieldError[] {
  const faults = new Faults('', gates)
  const never = refusal(old, gates)
  if (never !== undefined) {
    faults.forbidden('', never)
    return faults.errors
  }
  if (qualityOf(pod.spec, gates) !== (old.status?.qosClass ?? qualityOf(old.spec, gates))) {
    faults.invalid('spec', pod.status?.qosClass ?? '', 'Pod QOS Class may not change as a result of resizing')
  }
  // A kubelet that can resize reports the resources of its running containers.
  const running = old.status?.containerStatuses?.find(({ state }) => state?.running !== undefined)
  if (running !== undefined && running.resources === undefined) faults.forbidden('spec', 'Pod running on node without support for resize')
  const isOfWhole = hasPodResources(pod.spec) || hasPodResources(old.spec)
  if (isOfWhole && !gates.has('InPlacePodLevelResourcesVerticalScaling')) {
    const gate = 'InPlacePodLevelResourcesVerticalScalingEnabled'
    faults.forbidden('', `resize of pods with pod-level resources is forbidden when ${gate} feature gate is disabled`)
    return faults.errors
  }
  if (isOfWhole) checkWhole(faults, pod.spec, old.spec)
  for (const list of lists) {
    const [now = [], before = []] = [pod.spec[list], old.spec[list]]
    if (now.length !== before.length) {
      faults.forbidden(`spec.${list}`, `${list} may not be added or removed on resize`)
      return faults.errors
    }
    for (const [index, container] of now.entries())
      checkContainer(faults, `spec.${list}[${index}]`, container, before[index] as Container, list)
  }
  const isOther = !isOfWhole && (pod.spec.resources === undefined) !== (old.spec.resources === undefined)
  if (isOther && faults.errors.length === 0) faults.forbidden('spec', 'only cpu and memory resources are mutable')
  return faults.errors
}

function refusal({ metadata, spec }: Pod, gates: Gates): string | undefined {
  if (hasPodResources(spec) && !gates.has('PodResizeNamesGate')) return 'pods with pod-level resources cannot be resized'
  if (metadata.annotations?.[mirrorAnnotation] !== undefined) return 'static pods cannot be resized'
  return spec.os?.name === 'windows' ? 'windows pods cannot be resized' : undefined
}

function checkContainer(faults: Faults, path: string, container: Container, old: Container, list: (typeof lists)[number]): void {
  if (container.name !== old.name) return faults.forbidden(`${path}.name`, `${list} may not be renamed or reordered on resize`)
  const { gates } = faults
  const runsOnce = list === 'initContainers' && old.restartPolicy !== 'Always'
  if (runsOnce && !gates.has('InPlacePodVerticalScalingInitContainers')) {
    if (!semanticEqual(container, old)) faults.forbidden('spec', 'resources for non-sidecar init containers are immutable')
    return
  }
  const [now = {}, before = {}] = [container.resources, old.resources]
  checkNoneRemoved(faults, path, 'resource', now, before)
  // Without `PodResizeKeepsClaims`, upstream cannot resize a pod whose containers have claims.
  const keepsClaims = semanticEqual(gates.has('PodResizeKeepsClaims') ? now.claims : undefined, before.claims)
  if (!keepsClaims || !semanticEqual(container.resizePolicy, old.resizePolicy) || !keepsOthers(now, before)) {
    if (list === 'containers') faults.forbidden('spec', 'only cpu and memory resources are mutable')
    else if (gates.has('PodErrorsReworded'))
      faults.forbidden(path, 'only cpu and memory resources for init or sidecar containers are mutable')
    else faults.forbidden('spec', 'only cpu and memory resources for sidecar containers are mutable')
  }
  if (runsOnce && container.resizePolicy?.some(one => one.restartPolicy === 'RestartContainer') && !semanticEqual(container, old))
    faults.forbidden(path, 'non-sidecar init containers with a resize policy of RestartContainer cannot be resized')
}

function checkWhole(faults: Faults, { resources: now }: PodSpec, { resources: before = {} }: PodSpec): void {
  if (now === undefined) return faults.forbidden('spec.resources', 'pod-level resources cannot be removed')
  checkNoneRemoved(faults, 'spec', 'pod-level resource', now, before)
  if (now.claims !== undefined || !keepsOthers(now, before))
    faults.forbidden('spec', 'only cpu and memory resources are mutable at pod-level')
}

function checkNoneRemoved(faults: Faults, path: string, what: string, now: ResourceRequirements, before: ResourceRequirements): void {
  for (const kind of ['requests', 'limits'] as const) {
    const isRemoved = Object.keys(before[kind] ?? {}).some(name => getOwn(now[kind], name) === undefined)
    if (isRemoved) faults.forbidden(`${path}.resources.${kind}`, `${what} ${kind} cannot be removed`)
  }
}

const keepsOthers = (now: ResourceRequirements, before: ResourceRequirements): boolean =>
  semanticEqual(others(now.requests), others(before.requests)) && semanticEqual(others(now.limits), others(before.limits))

const others = (resources: ResourceList = {}): ResourceList =>
  Object.fromEntries(Object.entries(resources).filter(([name]) => !resizable.includes(name)))
