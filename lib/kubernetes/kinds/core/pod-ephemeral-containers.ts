// Implements the `pods/ephemeralcontainers` subresource, which adds debugging containers to a running pod. Once added,
// they cannot be changed or removed.

import { type ApiObject, type FieldError, semanticEqual } from '../../object/index.js'
import { keepSpecAndMetadata } from '../define-kind.js'
import { FieldValidator } from '../field-validator.js'
import type { SubresourceStrategy } from '../kind.js'
import type { Pod } from './pod-spec-interfaces.js'
import { mirrorAnnotation } from './pod-spec-validation/annotations.js'

export const ephemeralContainersStrategy: SubresourceStrategy = {
  // As in upstream, the field manager owns all fields that it sends, although most of them are ignored.
  resetFields: {},
  prepare(object: ApiObject, old: ApiObject) {
    const pod = object as Pod
    const before = old as Pod
    const { ephemeralContainers: added } = pod.spec
    keepSpecAndMetadata(pod, before)
    pod.spec = { ...before.spec, ...(added && { ephemeralContainers: added }) }
    if (added === undefined) delete pod.spec.ephemeralContainers
    pod.status = before.status ?? {}
  },
  validate: (object, old) => validateChange(object as Pod, old as Pod)
}

function validateChange(pod: Pod, old: Pod): readonly FieldError[] {
  const validator = new FieldValidator()
  if (old.metadata.annotations?.[mirrorAnnotation] !== undefined) {
    validator.forbidden('', 'static pods do not support ephemeral containers')
    return validator.errors
  }
  validator.enter('spec')
  const byName = new Map(pod.spec.ephemeralContainers?.map(container => [container.name, container] as const).reverse())
  for (const before of old.spec.ephemeralContainers ?? []) {
    const updated = byName.get(before.name)
    const change = updated === undefined ? 'removed' : semanticEqual(updated, before) ? undefined : 'changed'
    if (change !== undefined)
      validator.forbidden(
        'ephemeralContainers',
        `existing ephemeral containers "${before.name}" may not be ${change}\n`
      )
  }
  return validator.errors
}
