// Programs: compiled regular expressions (RE2, whose time is linear in the text), kept until all of them together take too much memory.
// Then they are let go of, and each is compiled anew when it is asked for.

import { RE2JS, RE2JSSyntaxException } from 're2js'

/** What is asked of a compiled expression. Those who import our types have no re2js. */
interface Expression {
  programSize(): number
  test(text: string): boolean
  matcher(text: string): { find(): boolean; group(): string | null }
}

/** An expression, or why it is none, in Go's words. */
export type Program = Expression | string

// Measured: what any of them takes, and for each step. A short text may have many: `(x{100}){10}` has a thousand.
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

const charactersMax = 32 << 10 // The longest in use, for addresses and URLs, have some thousand.

export function compileProgram(text: string): Program {
  if (text.length > charactersMax) return `error parsing regexp: expression too large: more than ${charactersMax} characters`
  try {
    return RE2JS.compile(text)
  } catch (error) {
    if (error instanceof RE2JSSyntaxException) return error.message
    throw error
  }
}
