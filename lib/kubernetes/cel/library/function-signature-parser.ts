// Parses function signatures, which use the notation of upstream's error messages: `(int, int) -> int` for a global
// function, or `string.(string) -> bool` for a member function. A single capital letter is a type variable.

import {
  listOf,
  mapOf,
  opaqueType,
  optionalOf,
  type Type,
  typeOfType,
  types,
  typeVariable
} from '../checking/static-datatype-definitions.js'
import type { CostMeter } from '../values/cost-meter.js'
import type { Value } from '../values/value.js'

/** An implementation receives the arguments that its signature declares, followed by a `CostMeter`. */
export type FunctionImplementation = (...args: never[]) => Value

/** Maps each function name to its implementations, keyed by signature. */
export type FunctionLibrary = Readonly<Record<string, Readonly<Record<string, FunctionImplementation>>>>

export interface Overload {
  readonly isMember: boolean
  /** For a member function, the first entry is the type of the receiver. */
  readonly paramTypes: readonly Type[]
  readonly resultType: Type
  readonly hasTypeVariables: boolean
  readonly run: (...args: readonly (Value | CostMeter)[]) => Value
}

const resourceCheck = opaqueType('kubernetes.authorization.ResourceCheck')

export const typesByName: Readonly<Record<string, Type>> = {
  ...types,
  IP: opaqueType('net.IP'),
  CIDR: opaqueType('net.CIDR'),
  Quantity: opaqueType('kubernetes.Quantity'),
  URL: opaqueType('kubernetes.URL'),
  Semver: opaqueType('kubernetes.Semver'),
  Format: opaqueType('kubernetes.NamedFormat'),
  PathCheck: opaqueType('kubernetes.authorization.PathCheck'),
  GroupCheck: opaqueType('kubernetes.authorization.GroupCheck'),
  ResourceCheck: resourceCheck,
  Decision: opaqueType('kubernetes.authorization.Decision'),
  Authorizer: {
    ...opaqueType('kubernetes.authorization.Authorizer'),
    field: name => (name === 'requestResource' ? resourceCheck : undefined)
  }
}

export function parseSignature(text: string, run: FunctionImplementation): Overload {
  const tokens = text.match(/\w+|->|[().,]/g) ?? []
  let index = 0
  const paramTypes: Type[] = []
  const next = (): string => tokens[index++] as string
  const parseTypeList = (): Type[] => {
    const found: Type[] = []
    index++
    while (tokens[index] !== ')') {
      found.push(parseType())
      if (tokens[index] === ',') index++
    }
    index++
    return found
  }
  const parseType = (): Type => {
    const name = next()
    const parameters = tokens[index] === '(' ? parseTypeList() : []
    return resolveType(name, parameters)
  }
  const isMember = tokens[0] !== '('
  if (isMember) {
    paramTypes.push(parseType())
    index++
  }
  paramTypes.push(...parseTypeList())
  index++
  return {
    isMember,
    paramTypes,
    resultType: parseType(),
    hasTypeVariables: /\b[A-Z]\b/.test(text),
    run: run as unknown as Overload['run']
  }
}

function resolveType(name: string, parameters: readonly Type[]): Type {
  const [first = types.dyn, second = types.dyn] = parameters
  if (name === 'list') return listOf(first)
  if (name === 'map') return mapOf(first, second)
  if (name === 'optional') return optionalOf(first)
  if (name === 'type') return typeOfType(first)
  return typesByName[name] ?? typeVariable(name)
}
