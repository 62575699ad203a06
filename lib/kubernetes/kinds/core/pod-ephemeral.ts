// Implements the `pods/ephemeralcontainers` subresource, which adds debugging containers to a running pod. Once added,
// they cannot be changed or removed.

import { type ApiObject, type FieldError, semanticEqual } from '../../object/index.js'
import { keepAllBeside } from '../definition.js'
import { Faults } from '../faults.js'
import type { Part } from '../kind.js'
import { mirrorAnnotation } from './pod-rules/annotations.js'
import type { Pod } from './pod-spec.js'

export const ephemeralContainers: Part = {
  resets: {}, // As in upstream, the field manager owns all fields that it sends, although most of them are ignored.
  prepare(object: ApiObject, old: ApiObject) {
    const pod = object as Pod
    const before = old as Pod
    const { ephemeralContainers: added } = pod.spec
    keepAllBeside(pod, before)
    pod.spec = { ...before.spec, ...(added && { ephemeralContainers: added }) }
    if (added === undefined) delete pod.spec.ephemeralContainers
    pod.status = before.status ?? {}
  },
  validate: (object, old) => validateChange(object as Pod, old as Pod)
}

function validateChange(pod: Pod, old: Pod): readonly FieldError[] {
  const faults = new Faults()
  if (old.metadata.annotations?.[mirrorAnnotation] !== undefined) {
    faults.forbidden('', 'static pods do not support ephemeral containers')
    return faults.errors
  }
  faults.enter('spec')
  const byName = new Map(pod.spec.ephemeralContainers?.map(one => [one.name, one] as const).reverse())
  for (const before of old.spec.ephemeralContainers ?? []) {
    const now = byName.get(before.name)
    const change = now === undefined ? 'removed' : semanticEqual(now, before) ? undefined : 'changed'
    if (change !== undefined)
      faults.forbidden('ephemeralContainers', `existing ephemeral containers "${before.name}" may not be ${change}\n`)
  }
  return faults.errors
}
