// Pod resize: an update through `pods/resize` changes what containers may take of CPU and memory, and nothing else
// (upstream's podResizeStrategy and ValidatePodResize).

import { getOwn } from '../../../runtime/std/index.js'
import { type ApiObject, type FieldError, semanticEqual } from '../../object/index.js'
import { podQuality } from '../../usage/index.js'
import { keepAllBeside } from '../definition.js'
import { Faults } from '../faults.js'
import type { Part } from '../kind.js'
import { mirrorAnnotation } from './pod-rules/annotations.js'
import type { Container, Pod, ResourceList } from './pod-spec.js'

const lists = ['initContainers', 'containers'] as const
const resizable = ['cpu', 'memory']

export const resizePart: Part = {
  resets: {}, // As upstream, a manager owns all that it sends, although most of that is ignored.
  prepare(object: ApiObject, old: ApiObject): void {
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
  },
  validate: (object, old) => validateResize(object as Pod, old as Pod)
}

function resized(container: Container, { resources, resizePolicy }: Container): Container {
  const { resources: _resources, resizePolicy: _policy, ...rest } = container
  return { ...rest, ...(resources !== undefined && { resources }), ...(resizePolicy !== undefined && { resizePolicy }) }
}

function validateResize(pod: Pod, old: Pod): readonly FieldError[] {
  const faults = new Faults()
  const never = refusal(old)
  if (never !== undefined) {
    faults.forbidden('', never)
    return faults.errors
  }
  if (podQuality(pod.spec) !== (old.status?.qosClass ?? podQuality(old.spec))) {
    faults.invalid('spec', pod.status?.qosClass ?? '', 'Pod QOS Class may not change as a result of resizing')
  }
  // A kubelet that can resize reports the resources of its running containers.
  const running = old.status?.containerStatuses?.find(({ state }) => state?.running !== undefined)
  if (running !== undefined && running.resources === undefined) faults.forbidden('spec', 'Pod running on node without support for resize')
  for (const list of lists) {
    const [now = [], before = []] = [pod.spec[list], old.spec[list]]
    if (now.length !== before.length) {
      faults.forbidden(`spec.${list}`, `${list} may not be added or removed on resize`)
      return faults.errors
    }
    for (const [index, container] of now.entries())
      checkContainer(faults, `spec.${list}[${index}]`, container, before[index] as Container, list)
  }
  return faults.errors
}

function refusal({ metadata, spec }: Pod): string | undefined {
  const own = spec.resources
  if (Object.keys(own?.requests ?? {}).length + Object.keys(own?.limits ?? {}).length > 0)
    return 'pods with pod-level resources cannot be resized'
  if (metadata.annotations?.[mirrorAnnotation] !== undefined) return 'static pods cannot be resized'
  return spec.os?.name === 'windows' ? 'windows pods cannot be resized' : undefined
}

function checkContainer(faults: Faults, path: string, container: Container, old: Container, list: (typeof lists)[number]): void {
  if (container.name !== old.name) return faults.forbidden(`${path}.name`, `${list} may not be renamed or reordered on resize`)
  if (list === 'initContainers' && old.restartPolicy !== 'Always') {
    if (!semanticEqual(container, old)) faults.forbidden('spec', 'resources for non-sidecar init containers are immutable')
    return
  }
  for (const kind of ['requests', 'limits'] as const) {
    const [now, before] = [container.resources?.[kind] ?? {}, old.resources?.[kind] ?? {}]
    if (Object.keys(before).some(name => getOwn(now, name) === undefined)) {
      faults.forbidden(`${path}.resources.${kind}`, `resource ${kind} cannot be removed`)
    }
  }
  const isKept = (kind: 'requests' | 'limits'): boolean => semanticEqual(others(container.resources?.[kind]), others(old.resources?.[kind]))
  // Upstream 1.34 cannot resize a pod whose containers have claims.
  const hasClaims = old.resources?.claims !== undefined
  if (hasClaims || !semanticEqual(container.resizePolicy, old.resizePolicy) || !isKept('requests') || !isKept('limits')) {
    faults.forbidden('spec', `only cpu and memory resources ${list === 'containers' ? '' : 'for sidecar containers '}are mutable`)
  }
}

const others = (resources: ResourceList = {}): ResourceList =>
  Object.fromEntries(Object.entries(resources).filter(([name]) => !resizable.includes(name)))
