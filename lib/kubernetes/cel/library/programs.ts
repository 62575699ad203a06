// Caches compiled RE2 regular expressions, which run in time linear in the input. The cache is cleared when it exceeds
// its memory limit, and patterns are then recompiled on demand.

import { RE2JS, RE2JSSyntaxException } from 're2js'

/**
 * The methods of a compiled re2js pattern that we use. They are declared here because users of our type declarations do
 * not have re2js installed.
 */
interface Expression {
  programSize(): number
  test(text: string): boolean
  matcher(text: string): { find(): boolean; group(): string | null }
}

/** A compiled regular expression, or Go's error message for an invalid pattern. */
export type Program = Expression | string

// The measured memory use per compiled pattern and per instruction. A short pattern can have many instructions:
// `(x{100}){10}` has a thousand.
const programBytes = 8192
const stepBytes = 180

export class Programs {
  readonly #bytesMax: number
  readonly #known = new Map<string, Program>()
  #bytes = 0

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax
  }

  get size(): number {
    return this.#known.size
  }

  has(text: string): boolean {
    return this.#known.has(text)
  }

  get(text: string): Program {
    const known = this.#known.get(text)
    if (known !== undefined) return known
    const program = compileProgram(text)
    const bytes = 2 * text.length + programBytes + (typeof program === 'string' ? 0 : program.programSize() * stepBytes)
    if (this.#bytes + bytes > this.#bytesMax) {
      this.#known.clear()
      this.#bytes = 0
    }
    this.#known.set(text, program)
    this.#bytes += bytes
    return program
  }
}

const charactersMax = 32 << 10 // The longest patterns in real use, for addresses and URLs, have a few thousand characters.

export function compileProgram(text: string): Program {
  if (text.length > charactersMax) return `error parsing regexp: expression too large: more than ${charactersMax} characters`
  try {
    return RE2JS.compile(text)
  } catch (error) {
    if (error instanceof RE2JSSyntaxException) return error.message
    throw error
  }
}
