// Defines the static types that the type checker works with. Their names are the ones that cel-go prints in its errors
// (checker/format.go).

export type TypeKind =
  | 'dyn'
  | 'error'
  | 'null'
  | 'bool'
  | 'int'
  | 'uint'
  | 'double'
  | 'string'
  | 'bytes'
  | 'timestamp'
  | 'duration'
  | 'list'
  | 'map'
  | 'type'
  | 'optional'
  /** A type from the Kubernetes libraries, such as `net.IP`. */
  | 'special'
  /** An object with known fields. Object types are compared by identity. */
  | 'object'
  /** A type variable, which matches any type until the checker binds it. */
  | 'variable'

export interface Type {
  readonly kind: TypeKind
  readonly name: string
  readonly parameters: readonly Type[]
  /** For an object type: returns a field's type, or undefined if there is no such field. */
  readonly field?: (name: string) => Type | undefined
}

const noParameters: readonly Type[] = []
const simpleType = (kind: TypeKind, name: string = kind): Type => ({ kind, name, parameters: noParameters })

export const types = {
  dyn: simpleType('dyn'),
  error: simpleType('error', '!error!'),
  null: simpleType('null'),
  bool: simpleType('bool'),
  int: simpleType('int'),
  uint: simpleType('uint'),
  double: simpleType('double'),
  string: simpleType('string'),
  bytes: simpleType('bytes'),
  timestamp: simpleType('timestamp'),
  duration: simpleType('duration')
} as const

export const listOf = (item: Type): Type => ({ kind: 'list', name: 'list', parameters: [item] })
export const mapOf = (key: Type, value: Type): Type => ({ kind: 'map', name: 'map', parameters: [key, value] })
export const typeOfType = (type: Type): Type => ({ kind: 'type', name: 'type', parameters: [type] })
export const optionalOf = (type: Type): Type => ({ kind: 'optional', name: 'optional_type', parameters: [type] })
export const opaqueType = (name: string): Type => simpleType('special', name)
export const typeVariable = (name: string): Type => simpleType('variable', name)

export const isDynOrError = ({ kind }: Type): boolean => kind === 'dyn' || kind === 'error'

/** Returns the wrapped type and true for an optional type. Otherwise it returns the type itself and false. */
export const unwrapOptional = (type: Type): readonly [Type, boolean] =>
  type.kind === 'optional' ? [type.parameters[0] as Type, true] : [type, false]

export function isSameType(a: Type, b: Type): boolean {
  if (a === b) return true
  if (a.kind !== b.kind || a.name !== b.name || a.parameters.length !== b.parameters.length || a.kind === 'object')
    return false
  return a.parameters.every((part, index) => isSameType(part, b.parameters[index] as Type))
}

export const formatType = ({ name, parameters }: Type): string =>
  parameters.length === 0 ? name : `${name}(${parameters.map(formatType).join(', ')})`

/** Formats argument types as `list(int).(int)` for a member function, or as `(int, int)` for a global function. */
export function formatArguments(argTypes: readonly Type[], isMember: boolean): string {
  const [target, ...rest] = argTypes.map(formatType)
  return isMember ? `${target}.(${rest.join(', ')})` : `(${argTypes.map(formatType).join(', ')})`
}
