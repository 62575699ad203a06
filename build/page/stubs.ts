// Stubs: what stands for a module until it is there: its data, and functions that ask for it.

import { readFileSync } from 'node:fs'

/** What it exports. */
export type Module = Readonly<Record<string, unknown>>

/** Something that only the module itself can make. */
class Whole extends Error {}

export const isFunction = (value: unknown): value is () => unknown => typeof value === 'function'
const isClass = (value: () => unknown): boolean => /^class\b/.test(Function.prototype.toString.call(value))
const isObject = (value: unknown): value is object => Object(value) === value

/** Of an object: the data that it has, and functions that ask the real one. */
export const asking = `export function ask(real, names, own) {
  for (const name of names.split(' ')) own[name] = (...all) => real()[name](...all)
  return own
}`

export class Stubs {
  readonly #modules: ReadonlyMap<string, Module>
  readonly #paths: readonly string[]
  /** Of each value that is more than text or a number: whoever compares two of them is to find the same one. */
  readonly #origins = new Map<unknown, { readonly path: string; readonly name: string }>()
  readonly #doors = new Set<string>()
  /** Classes that others are made of. */
  readonly #parents = new Set<string>()

  constructor(modules: ReadonlyMap<string, Module>) {
    this.#modules = modules
    this.#paths = [...modules.keys()]
    for (const [path, exports] of modules) {
      const text = readFileSync(path, 'utf8')
      for (const [, parent = ''] of text.matchAll(/\bclass \w+ extends (\w+)/g)) this.#parents.add(parent)
      // A door has nothing of its own.
      if (/^export (\{[^}]*\}|\*) from /m.test(text)) this.#doors.add(path)
      else for (const [name, value] of Object.entries(exports)) if (isObject(value)) this.#origins.set(value, { path, name })
    }
  }

  nameOf(path: string): string {
    return `m${this.#paths.indexOf(path)}`
  }

  /** `whole`: the module that has all modules, by their names. Undefined: it has something that cannot be stood for, or nothing to call. */
  textOf(path: string, whole: string): string | undefined {
    if (this.#doors.has(path)) return undefined
    const exports = Object.entries(this.#modules.get(path) ?? {})
    const imports = new Map<string, string>()
    const own = `whole().${this.nameOf(path)}`
    try {
      const lines = exports.map(([name, value]) => {
        if (!isFunction(value)) return `export const ${name} = ${this.#written(value, `${own}.${name}`, path, imports)}`
        if (isClass(value)) return this.#classText(name, value, own)
        // From its second call on it is the function itself.
        if (Object.keys(value).length > 0) refuse()
        return `export let ${name} = (...all) => (${name} = ${own}.${name})(...all)`
      })
      if (!lines.some(line => line.includes(own))) return undefined
      return [...imports.values(), `import { ask } from 'asking'`, `const whole = () => import('${whole}')`, ...lines].join('\n')
    } catch (error) {
      if (error instanceof Whole) return undefined
      throw error
    }
  }

  #classText(name: string, value: () => unknown, own: string): string {
    const hasStatics = Object.getOwnPropertyNames(value).some(key => !['length', 'name', 'prototype'].includes(key))
    // Whether a class was used is known by calls of its constructor, if it has one.
    const isTold = /\bconstructor\(/.test(Function.prototype.toString.call(value))
    if (hasStatics || !isTold || this.#parents.has(name)) refuse()
    return `export const ${name} = function (...all) { return new (${own}.${name})(...all) }
      Object.defineProperty(${name}, Symbol.hasInstance, { value: one => one instanceof ${own}.${name} })`
  }

  /** `way`: how to come to the same value in the module itself. */
  #written(value: unknown, way: string, path: string, imports: Map<string, string>): string {
    const origin = this.#origins.get(value)
    if (origin !== undefined && origin.path !== path) {
      const alias = `${this.nameOf(origin.path)}_${origin.name}`
      imports.set(alias, `import { ${origin.name} as ${alias} } from '${origin.path}'`)
      return alias
    }
    if (isFunction(value)) return isClass(value) ? refuse() : `(...all) => ${way}(...all)`
    if (typeof value === 'bigint') return `${value}n`
    if (!isObject(value)) return value === undefined ? 'undefined' : JSON.stringify(value)
    if (Array.isArray(value)) return `[${value.map((part, at) => this.#written(part, `${way}[${at}]`, path, imports)).join(', ')}]`
    if (Object.getPrototypeOf(value) !== Object.prototype) refuse()
    const methods: string[] = []
    const own: string[] = []
    for (const [name, part] of Object.entries(value)) {
      const key = JSON.stringify(name)
      if (isMethod(part) && !this.#origins.has(part)) methods.push(name)
      else own.push(`${key}: ${this.#written(part, `${way}[${key}]`, path, imports)}`)
    }
    const text = `{ ${own.join(', ')} }`
    return methods.length === 0 ? text : `/* @__PURE__ */ ask(() => ${way}, '${methods.join(' ')}', ${text})`
  }
}

const isMethod = (value: unknown): boolean => isFunction(value) && !isClass(value)

function refuse(): never {
  throw new Whole()
}
