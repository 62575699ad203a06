// Maps a custom resource to the Scale subresource, using the paths that its CRD specifies.

import { getOwn } from '../../../../runtime/std/index.js'
import { type ApiObject, type FieldError, field, goType, isMap, setOwn } from '../../../object/index.js'
import type { ScaleMapping } from '../../kind.js'
import type { CrdScale } from '../crd-model.js'

export interface CustomScale extends ScaleMapping {
  readonly path: readonly string[]
  /** Validates the replica counts and the selector. The count in the spec is checked only if `includesSpec` is true. */
  validate(object: ApiObject, includesSpec: boolean): readonly FieldError[]
}

const replicasMax = 2 ** 31 - 1

export function createScaleMapping({
  specReplicasPath = '',
  statusReplicasPath = '',
  labelSelectorPath = ''
}: CrdScale): CustomScale {
  const path = splitPath(specReplicasPath)
  const statusPath = splitPath(statusReplicasPath)
  const selectorPath = labelSelectorPath === '' ? undefined : splitPath(labelSelectorPath)
  const numberAt = (object: ApiObject, segments: readonly string[]): number | undefined => {
    const found = valueAt(object, segments)
    return typeof found === 'number' ? found : undefined
  }
  return {
    path,
    specReplicas: object => numberAt(object, path),
    statusReplicas: object => numberAt(object, statusPath) ?? 0,
    selector: object => String((selectorPath === undefined ? undefined : valueAt(object, selectorPath)) ?? ''),
    setReplicas: (object, replicas) => {
      let parent = object as unknown as Record<string, unknown>
      for (const name of path.slice(0, -1)) {
        if (!isMap(getOwn(parent, name))) setOwn(parent, name, {})
        parent = parent[name] as Record<string, unknown>
      }
      setOwn(parent, path.at(-1) ?? '', replicas)
    },
    validate: (object, includesSpec) => [
      ...(includesSpec ? validateReplicas(object, specReplicasPath, path) : []),
      ...validateReplicas(object, statusReplicasPath, statusPath),
      ...(selectorPath === undefined ? [] : validateSelector(object, labelSelectorPath, selectorPath))
    ]
  }
}

const splitPath = (path: string): readonly string[] => path.replace(/^\./, '').split('.')

function valueAt(object: ApiObject, path: readonly string[]): unknown {
  let value: unknown = object
  for (const name of path) value = isMap(value) && Object.hasOwn(value, name) ? value[name] : undefined
  return value
}

const typeErrorMessage = (path: readonly string[], value: unknown, expected: string): string =>
  `.${path.join('.')} accessor error: ${typeof value === 'object' ? JSON.stringify(value) : value} is of the type ${goType(value)}, expected ${expected}`

function validateReplicas(object: ApiObject, jsonPath: string, path: readonly string[]): readonly FieldError[] {
  const value = valueAt(object, path)
  if (value === undefined) return []
  if (typeof value !== 'number' || !Number.isInteger(value))
    return [field.invalid(jsonPath, 0, typeErrorMessage(path, value, 'int64'))]
  if (value < 0) return [field.invalid(jsonPath, value, 'should be a non-negative integer')]
  return value > replicasMax ? [field.invalid(jsonPath, value, `should be less than or equal to ${replicasMax}`)] : []
}

function validateSelector(object: ApiObject, jsonPath: string, path: readonly string[]): readonly FieldError[] {
  const value = valueAt(object, path)
  return value === undefined || typeof value === 'string'
    ? []
    : [field.invalid(jsonPath, '', typeErrorMessage(path, value, 'string'))]
}
