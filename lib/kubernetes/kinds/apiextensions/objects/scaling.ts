// Maps a custom resource to the Scale subresource, using the paths that its CRD specifies.

import { getOwn } from '../../../../runtime/std/index.js'
import { type ApiObject, type FieldError, field, goType, isMap, setOwn } from '../../../object/index.js'
import type { ScaleMapping } from '../../kind.js'
import type { DefinitionScale } from '../definition.js'

export interface CustomScale extends ScaleMapping {
  readonly path: readonly string[]
  /** Validates the replica counts and the selector. The count in the spec is checked only if `ofSpec` is true. */
  faults(object: ApiObject, ofSpec: boolean): readonly FieldError[]
}

const replicasMax = 2 ** 31 - 1

export function scaleAt({ specReplicasPath = '', statusReplicasPath = '', labelSelectorPath = '' }: DefinitionScale): CustomScale {
  const path = partsOf(specReplicasPath)
  const statusPath = partsOf(statusReplicasPath)
  const selectorPath = labelSelectorPath === '' ? undefined : partsOf(labelSelectorPath)
  const numberAt = (object: ApiObject, parts: readonly string[]): number | undefined => {
    const found = valueAt(object, parts)
    return typeof found === 'number' ? found : undefined
  }
  return {
    path,
    specReplicas: object => numberAt(object, path),
    statusReplicas: object => numberAt(object, statusPath) ?? 0,
    selector: object => String((selectorPath === undefined ? undefined : valueAt(object, selectorPath)) ?? ''),
    setReplicas: (object, replicas) => {
      let part = object as unknown as Record<string, unknown>
      for (const name of path.slice(0, -1)) {
        if (!isMap(getOwn(part, name))) setOwn(part, name, {})
        part = part[name] as Record<string, unknown>
      }
      setOwn(part, path.at(-1) ?? '', replicas)
    },
    faults: (object, ofSpec) => [
      ...(ofSpec ? countFaults(object, specReplicasPath, path) : []),
      ...countFaults(object, statusReplicasPath, statusPath),
      ...(selectorPath === undefined ? [] : selectorFaults(object, labelSelectorPath, selectorPath))
    ]
  }
}

const partsOf = (path: string): readonly string[] => path.replace(/^\./, '').split('.')

function valueAt(object: ApiObject, path: readonly string[]): unknown {
  let value: unknown = object
  for (const name of path) value = isMap(value) && Object.hasOwn(value, name) ? value[name] : undefined
  return value
}

const wrongType = (path: readonly string[], value: unknown, wanted: string): string =>
  `.${path.join('.')} accessor error: ${typeof value === 'object' ? JSON.stringify(value) : value} is of the type ${goType(value)}, expected ${wanted}`

function countFaults(object: ApiObject, stated: string, path: readonly string[]): readonly FieldError[] {
  const value = valueAt(object, path)
  if (value === undefined) return []
  if (typeof value !== 'number' || !Number.isInteger(value)) return [field.invalid(stated, 0, wrongType(path, value, 'int64'))]
  if (value < 0) return [field.invalid(stated, value, 'should be a non-negative integer')]
  return value > replicasMax ? [field.invalid(stated, value, `should be less than or equal to ${replicasMax}`)] : []
}

function selectorFaults(object: ApiObject, stated: string, path: readonly string[]): readonly FieldError[] {
  const value = valueAt(object, path)
  return value === undefined || typeof value === 'string' ? [] : [field.invalid(stated, '', wrongType(path, value, 'string'))]
}
