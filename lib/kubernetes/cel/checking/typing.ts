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
  readonly parts: readonly Type[]
  /** For an object type: returns a field's type, or undefined if there is no such field. */
  readonly field?: (name: string) => Type | undefined
}

const none: readonly Type[] = []
const simple = (kind: TypeKind, name: string = kind): Type => ({ kind, name, parts: none })

export const types = {
  dyn: simple('dyn'),
  error: simple('error', '!error!'),
  null: simple('null'),
  bool: simple('bool'),
  int: simple('int'),
  uint: simple('uint'),
  double: simple('double'),
  string: simple('string'),
  bytes: simple('bytes'),
  timestamp: simple('timestamp'),
  duration: simple('duration')
} as const

export const listOf = (item: Type): Type => ({ kind: 'list', name: 'list', parts: [item] })
export const mapOf = (key: Type, value: Type): Type => ({ kind: 'map', name: 'map', parts: [key, value] })
export const typeOfType = (type: Type): Type => ({ kind: 'type', name: 'type', parts: [type] })
export const optionalOf = (type: Type): Type => ({ kind: 'optional', name: 'optional_type', parts: [type] })
export const special = (name: string): Type => simple('special', name)
export const variable = (name: string): Type => simple('variable', name)

export const isOpen = ({ kind }: Type): boolean => kind === 'dyn' || kind === 'error'

/** Returns the wrapped type and true for an optional type. Otherwise it returns the type itself and false. */
export const unwrap = (type: Type): readonly [Type, boolean] => (type.kind === 'optional' ? [type.parts[0] as Type, true] : [type, false])

export function isSameType(a: Type, b: Type): boolean {
  if (a === b) return true
  if (a.kind !== b.kind || a.name !== b.name || a.parts.length !== b.parts.length || a.kind === 'object') return false
  return a.parts.every((part, index) => isSameType(part, b.parts[index] as Type))
}

export const formatType = ({ name, parts }: Type): string => (parts.length === 0 ? name : `${name}(${parts.map(formatType).join(', ')})`)

/** Formats argument types as `list(int).(int)` for a member function, or as `(int, int)` for a global function. */
export function formatArguments(parts: readonly Type[], isMember: boolean): string {
  const [target, ...rest] = parts.map(formatType)
  return isMember ? `${target}.(${rest.join(', ')})` : `(${parts.map(formatType).join(', ')})`
}
