// The unifier binds type variables so that one type becomes assignable to another.
//
// It follows cel-go (checker/types.go): `dyn` is compatible with every type, null is compatible with nullable types,
// and the less specific of two compatible types is kept.

import { isDynOrError, isSameType, type Type, types, typeVariable } from './static-datatype-definitions.js'

const nullable = new Set(['optional', 'special', 'object', 'timestamp', 'duration'])

/**
 * The limit on unification steps per expression. A type can double in size with every call of `map`. The longest
 * realistic expressions need a tenth of this limit.
 */
const stepsMax = 2_000_000

export class TypeTooComplexError extends Error {}

export class Unifier {
  readonly #bindings = new Map<string, Type>()
  /** The bindings that the current attempt has overwritten, so that they can be restored if it fails. */
  #undoLog: (readonly [name: string, before: Type | undefined])[] = []
  #steps = 0
  #variableCount = 0

  freshVariable(): Type {
    return typeVariable(`_var${this.#variableCount++}`)
  }

  /** Returns whether the two lists of types are pairwise assignable. New bindings are kept only if they are. */
  areAssignable(left: readonly Type[], right: readonly Type[]): boolean {
    this.#undoLog = []
    if (this.#unifyAll(left, right)) return true
    for (const [name, before] of this.#undoLog.reverse()) {
      if (before === undefined) this.#bindings.delete(name)
      else this.#bindings.set(name, before)
    }
    return false
  }

  isAssignable(a: Type, b: Type): boolean {
    return this.areAssignable([a], [b])
  }

  /**
   * Substitutes all bound type variables. Unbound variables become `dyn` if `unboundAsDyn` is true, and otherwise stay.
   */
  resolve(type: Type, unboundAsDyn = false): Type {
    this.#countStep()
    if (type.kind === 'variable') {
      const bound = this.#bindings.get(type.name)
      if (bound !== undefined) return this.resolve(bound, unboundAsDyn)
      return unboundAsDyn ? types.dyn : type
    }
    return type.parameters.length === 0
      ? type
      : { ...type, parameters: type.parameters.map(part => this.resolve(part, unboundAsDyn)) }
  }

  #countStep(): void {
    if (++this.#steps > stepsMax) throw new TypeTooComplexError()
  }

  #bind(name: string, type: Type): void {
    this.#undoLog.push([name, this.#bindings.get(name)])
    this.#bindings.set(name, type)
  }

  #unifyAll(left: readonly Type[], right: readonly Type[]): boolean {
    return left.length === right.length && left.every((type, index) => this.#unify(type, right[index] as Type))
  }

  #unify(a: Type, b: Type): boolean {
    this.#countStep()
    if (b.kind === 'variable') {
      const isBound = this.#bindings.has(b.name)
      if (this.#tryBind(b, a)) return true
      if (isBound) return false
    }
    if (a.kind === 'variable') return this.#tryBind(a, b)
    if (isDynOrError(a) || isDynOrError(b)) return true
    if (a.kind === 'null') return b.kind === 'null' || nullable.has(b.kind)
    if (b.kind === 'null') return nullable.has(a.kind)
    if (a.kind !== b.kind) return false
    if (a.kind === 'type') return true
    return a.parameters.length === 0 ? isSameType(a, b) : this.#unifyAll(a.parameters, b.parameters)
  }

  /** Binds the variable to the type if possible, and returns whether that succeeded. */
  #tryBind(typeVar: Type, type: Type): boolean {
    if (type.kind === 'variable' && type.name === typeVar.name) return true
    const bound = this.#bindings.get(typeVar.name)
    if (bound === undefined) {
      if (this.#occurs(typeVar, type)) return false
      this.#bind(typeVar.name, type)
      return true
    }
    if (isSameType(bound, type)) return true
    if (!this.#unify(type, bound)) return false
    const general = moreGeneral(type, bound)
    if (!this.#occurs(typeVar, general)) this.#bind(typeVar.name, general)
    return true
  }

  #occurs(typeVar: Type, type: Type): boolean {
    this.#countStep()
    if (type.kind !== 'variable') return type.parameters.some(part => this.#occurs(typeVar, part))
    if (type.name === typeVar.name) return true
    const bound = this.#bindings.get(type.name)
    return bound !== undefined && this.#occurs(typeVar, bound)
  }
}

export const moreGeneral = (a: Type, b: Type): Type => (isLessSpecific(a, b) ? a : b)

function isLessSpecific(a: Type, b: Type): boolean {
  if (a.kind === 'dyn' || a.kind === 'variable') return true
  if (b.kind === 'dyn' || b.kind === 'variable' || a.kind !== b.kind) return false
  if (a.kind === 'type') return true
  if (a.parameters.length === 0) return isSameType(a, b)
  return (
    a.parameters.length === b.parameters.length &&
    a.parameters.every((part, index) => isLessSpecific(part, b.parameters[index] as Type))
  )
}
