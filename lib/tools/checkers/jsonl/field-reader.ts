// Reads the fields of one line of a history strictly. An invalid field is rejected with its path.

/** Thrown for an invalid field, and caught by the line decoder. The message is meant for the author of the history. */
export class InvalidFieldError extends Error {}

export class FieldReader {
  readonly #object: Readonly<Record<string, unknown>>
  readonly #path: string

  constructor(object: unknown, path = '') {
    if (typeof object !== 'object' || object === null || Array.isArray(object))
      throw new InvalidFieldError(`${path === '' ? 'the line' : path}: expected an object`)
    this.#object = object as Readonly<Record<string, unknown>>
    this.#path = path
  }

  raw(name: string): unknown {
    return this.#object[name]
  }

  has(name: string): boolean {
    return this.#object[name] !== undefined
  }

  string(name: string): string {
    const value = this.#object[name]
    return typeof value === 'string' ? value : this.reject(name, 'a string')
  }

  optionalString(name: string): string | undefined {
    return this.has(name) ? this.string(name) : undefined
  }

  /** Reads a non-negative integer. */
  number(name: string): number {
    const value = this.#object[name]
    return Number.isSafeInteger(value) && (value as number) >= 0
      ? (value as number)
      : this.reject(name, 'a non-negative integer')
  }

  optionalNumber(name: string): number | undefined {
    return this.has(name) ? this.number(name) : undefined
  }

  boolean(name: string): boolean {
    const value = this.#object[name]
    return typeof value === 'boolean' ? value : this.reject(name, 'true or false')
  }

  optionalBoolean(name: string): boolean | undefined {
    return this.has(name) ? this.boolean(name) : undefined
  }

  oneOf<W extends string>(name: string, choices: readonly W[]): W {
    const value = this.#object[name]
    return choices.includes(value as W) ? (value as W) : this.reject(name, `one of ${choices.join(', ')}`)
  }

  fields(name: string): FieldReader {
    return new FieldReader(this.#object[name], this.pathTo(name))
  }

  list<V>(name: string, read: (item: FieldReader) => V): V[] {
    const value = this.#object[name]
    if (!Array.isArray(value)) return this.reject(name, 'a list')
    return value.map((item, index) => read(new FieldReader(item, `${this.pathTo(name)}[${index}]`)))
  }

  strings(name: string): string[] {
    const value = this.#object[name]
    if (!Array.isArray(value) || !value.every(item => typeof item === 'string'))
      return this.reject(name, 'a list of strings')
    return value
  }

  /** Reads all fields, each of which must be a string. */
  toStringMap(): Readonly<Record<string, string>> {
    return Object.fromEntries(Object.keys(this.#object).map(name => [name, this.string(name)]))
  }

  pathTo(name: string): string {
    return this.#path === '' ? name : `${this.#path}.${name}`
  }

  reject(name: string, expected: string): never {
    throw new InvalidFieldError(
      `${this.pathTo(name)}: expected ${expected}${this.has(name) ? `, got ${previewValue(this.#object[name])}` : ''}`
    )
  }
}

const previewLengthMax = 60
function previewValue(value: unknown): string {
  const text = JSON.stringify(value) ?? String(value)
  return text.length > previewLengthMax ? `${text.slice(0, previewLengthMax)}...` : text
}
