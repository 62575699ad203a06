// Parses function signatures, which use the notation of upstream's error messages: `(int, int) -> int` for a global
// function, or `string.(string) -> bool` for a member function. A single capital letter is a type variable.

import { listOf, mapOf, optionalOf, special, type Type, typeOfType, types, variable } from '../checking/typing.js'
import type { Meter } from '../values/meter.js'
import type { Value } from '../values/value.js'

/** An implementation receives the arguments that its signature declares, followed by a `Meter`. */
export type Implementation = (...parts: never[]) => Value

/** Maps each function name to its implementations, keyed by signature. */
export type Library = Readonly<Record<string, Readonly<Record<string, Implementation>>>>

export interface Overload {
  readonly isMember: boolean
  /** For a member function, the first entry is the type of the receiver. */
  readonly takes: readonly Type[]
  readonly gives: Type
  readonly hasVariables: boolean
  readonly run: (...parts: readonly (Value | Meter)[]) => Value
}

const resourceCheck = special('kubernetes.authorization.ResourceCheck')

export const typeNames: Readonly<Record<string, Type>> = {
  ...types,
  IP: special('net.IP'),
  CIDR: special('net.CIDR'),
  Quantity: special('kubernetes.Quantity'),
  URL: special('kubernetes.URL'),
  Semver: special('kubernetes.Semver'),
  Format: special('kubernetes.NamedFormat'),
  PathCheck: special('kubernetes.authorization.PathCheck'),
  GroupCheck: special('kubernetes.authorization.GroupCheck'),
  ResourceCheck: resourceCheck,
  Decision: special('kubernetes.authorization.Decision'),
  Authorizer: {
    ...special('kubernetes.authorization.Authorizer'),
    field: name => (name === 'requestResource' ? resourceCheck : undefined)
  }
}

export function parseSignature(text: string, run: Implementation): Overload {
  const tokens = text.match(/\w+|->|[().,]/g) ?? []
  let index = 0
  const takes: Type[] = []
  const next = (): string => tokens[index++] as string
  const list = (): Type[] => {
    const found: Type[] = []
    index++
    while (tokens[index] !== ')') {
      found.push(type())
      if (tokens[index] === ',') index++
    }
    index++
    return found
  }
  const type = (): Type => {
    const name = next()
    const parts = tokens[index] === '(' ? list() : []
    return named(name, parts)
  }
  const isMember = tokens[0] !== '('
  if (isMember) {
    takes.push(type())
    index++
  }
  takes.push(...list())
  index++
  return { isMember, takes, gives: type(), hasVariables: /\b[A-Z]\b/.test(text), run: run as unknown as Overload['run'] }
}

function named(name: string, parts: readonly Type[]): Type {
  const [first = types.dyn, second = types.dyn] = parts
  if (name === 'list') return listOf(first)
  if (name === 'map') return mapOf(first, second)
  if (name === 'optional') return optionalOf(first)
  if (name === 'type') return typeOfType(first)
  return typeNames[name] ?? variable(name)
}
