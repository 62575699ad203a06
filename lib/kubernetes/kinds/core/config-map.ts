// Defines the ConfigMap kind, which holds non-secret data for pods to read.

import { names } from '../../names/index.js'
import {
  type ApiObject,
  age,
  ageColumn,
  byteLength,
  column,
  configKeyErrors,
  deepEqual,
  type FieldError,
  nameColumn
} from '../../object/index.js'
import { defineKind } from '../define-kind.js'
import { FieldValidator } from '../field-validator.js'
import type { Kind } from '../kind.js'
import { base64Bytes } from '../validation.js'

export const dataBytesMax = 1024 * 1024 // The limit on the total size of all values in one ConfigMap or Secret.

export interface ConfigMap extends ApiObject {
  binaryData?: Record<string, string>
  data?: Record<string, string>
  immutable?: boolean
}

export const configMapKind: Kind<ConfigMap> = defineKind<ConfigMap>({
  ...names.configMaps,
  validate: validateConfigMap,
  validateUpdate: validateImmutableData,
  columns: [nameColumn, column('Data', 'The number of keys.'), ageColumn],
  cells: (map, nowMs) => [
    map.metadata.name ?? '',
    Object.keys(map.data ?? {}).length + Object.keys(map.binaryData ?? {}).length,
    age(map.metadata.creationTimestamp, nowMs)
  ]
})

function validateConfigMap(map: ConfigMap): readonly FieldError[] {
  const validator = new FieldValidator()
  let bytes = 0
  for (const key in map.data) {
    if (configKeyErrors(key).length > 0) validator.match(`data[${key}]`, key, configKeyErrors)
    if (map.binaryData !== undefined && Object.hasOwn(map.binaryData, key)) {
      validator.invalid(`data[${key}]`, key, 'duplicate of key present in binaryData')
    }
    bytes += byteLength(map.data[key] as string)
  }
  for (const key in map.binaryData) {
    if (configKeyErrors(key).length > 0) validator.match(`binaryData[${key}]`, key, configKeyErrors)
    bytes += base64Bytes(map.binaryData[key] as string)
  }
  // Upstream reports this error on an empty path, which prints as `[]`.
  if (bytes > dataBytesMax) validator.tooLong('[]', dataBytesMax)
  return validator.errors
}

interface ImmutableData {
  immutable?: boolean
  data?: Record<string, string>
  binaryData?: Record<string, string>
}

const noErrors: readonly FieldError[] = []

/** Once a ConfigMap or Secret is immutable, neither its data nor the `immutable` flag can change. */
export function validateImmutableData(object: ImmutableData, old: ImmutableData): readonly FieldError[] {
  if (old.immutable !== true) return noErrors
  const validator = new FieldValidator()
  const detail = 'field is immutable when `immutable` is set'
  if (object.immutable !== true) validator.forbidden('immutable', detail)
  for (const name of ['data', 'binaryData'] as const) {
    if (!deepEqual(object[name] ?? {}, old[name] ?? {})) validator.forbidden(name, detail)
  }
  return validator.errors
}
