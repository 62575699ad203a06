// The unifier binds type variables so that one type becomes assignable to another.
//
// It follows cel-go (checker/types.go): `dyn` is compatible with every type, null is compatible with nullable types,
// and the less specific of two compatible types is kept.

import { isOpen, isSameType, type Type, types, variable } from './typing.js'

const nullable = new Set(['optional', 'special', 'object', 'timestamp', 'duration'])

/**
 * The limit on unification steps per expression. A type can double in size with every call of `map`. The longest
 * realistic expressions need a tenth of this limit.
 */
const stepsMax = 2_000_000

export class TooComplex extends Error {}

export class Unifier {
  readonly #known = new Map<string, Type>()
  /** The bindings that the current attempt has overwritten, so that they can be restored if it fails. */
  #replaced: (readonly [name: string, before: Type | undefined])[] = []
  #steps = 0
  #count = 0

  fresh(): Type {
    return variable(`_var${this.#count++}`)
  }

  /** Returns whether the two lists of types are pairwise assignable. New bindings are kept only if they are. */
  areAssignable(these: readonly Type[], those: readonly Type[]): boolean {
    this.#replaced = []
    if (this.#allAgree(these, those)) return true
    for (const [name, before] of this.#replaced.reverse()) {
      if (before === undefined) this.#known.delete(name)
      else this.#known.set(name, before)
    }
    return false
  }

  isAssignable(a: Type, b: Type): boolean {
    return this.areAssignable([a], [b])
  }

  /** Substitutes all bound type variables. Unbound variables become `dyn` if `closes` is true, and otherwise stay. */
  resolve(type: Type, closes = false): Type {
    this.#step()
    if (type.kind === 'variable') {
      const known = this.#known.get(type.name)
      if (known !== undefined) return this.resolve(known, closes)
      return closes ? types.dyn : type
    }
    return type.parts.length === 0 ? type : { ...type, parts: type.parts.map(part => this.resolve(part, closes)) }
  }

  #step(): void {
    if (++this.#steps > stepsMax) throw new TooComplex()
  }

  #learn(name: string, type: Type): void {
    this.#replaced.push([name, this.#known.get(name)])
    this.#known.set(name, type)
  }

  #allAgree(these: readonly Type[], those: readonly Type[]): boolean {
    return these.length === those.length && these.every((type, index) => this.#agrees(type, those[index] as Type))
  }

  #agrees(a: Type, b: Type): boolean {
    this.#step()
    if (b.kind === 'variable') {
      const isKnown = this.#known.has(b.name)
      if (this.#stands(b, a)) return true
      if (isKnown) return false
    }
    if (a.kind === 'variable') return this.#stands(a, b)
    if (isOpen(a) || isOpen(b)) return true
    if (a.kind === 'null') return b.kind === 'null' || nullable.has(b.kind)
    if (b.kind === 'null') return nullable.has(a.kind)
    if (a.kind !== b.kind) return false
    if (a.kind === 'type') return true
    return a.parts.length === 0 ? isSameType(a, b) : this.#allAgree(a.parts, b.parts)
  }

  /** Binds the variable to the type if possible, and returns whether that succeeded. */
  #stands(open: Type, type: Type): boolean {
    if (type.kind === 'variable' && type.name === open.name) return true
    const known = this.#known.get(open.name)
    if (known === undefined) {
      if (this.#occurs(open, type)) return false
      this.#learn(open.name, type)
      return true
    }
    if (isSameType(known, type)) return true
    if (!this.#agrees(type, known)) return false
    const general = moreGeneral(type, known)
    if (!this.#occurs(open, general)) this.#learn(open.name, general)
    return true
  }

  #occurs(open: Type, type: Type): boolean {
    this.#step()
    if (type.kind !== 'variable') return type.parts.some(part => this.#occurs(open, part))
    if (type.name === open.name) return true
    const known = this.#known.get(type.name)
    return known !== undefined && this.#occurs(open, known)
  }
}

export const moreGeneral = (a: Type, b: Type): Type => (isLessSpecific(a, b) ? a : b)

function isLessSpecific(a: Type, b: Type): boolean {
  if (a.kind === 'dyn' || a.kind === 'variable') return true
  if (b.kind === 'dyn' || b.kind === 'variable' || a.kind !== b.kind) return false
  if (a.kind === 'type') return true
  if (a.parts.length === 0) return isSameType(a, b)
  return a.parts.length === b.parts.length && a.parts.every((part, index) => isLessSpecific(part, b.parts[index] as Type))
}
