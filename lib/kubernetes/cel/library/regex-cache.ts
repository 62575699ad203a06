// Caches compiled RE2 regular expressions, which run in time linear in the input. The cache is cleared when it exceeds
// its memory limit, and patterns are then recompiled on demand.

import { RE2JS, RE2JSSyntaxException } from 're2js'

/**
 * The methods of a compiled re2js pattern that we use. They are declared here because users of our type declarations do
 * not have re2js installed.
 */
interface CompiledRegex {
  programSize(): number
  test(text: string): boolean
  matcher(text: string): { find(): boolean; group(): string | null }
}

/** A compiled regular expression, or Go's error message for an invalid pattern. */
export type RegexOrError = CompiledRegex | string

// The measured memory use per compiled pattern and per instruction. A short pattern can have many instructions:
// `(x{100}){10}` has a thousand.
const baseBytes = 8192
const bytesPerInstruction = 180

export class RegexCache {
  readonly #bytesMax: number
  readonly #entries = new Map<string, RegexOrError>()
  #bytes = 0

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax
  }

  get size(): number {
    return this.#entries.size
  }

  has(text: string): boolean {
    return this.#entries.has(text)
  }

  get(text: string): RegexOrError {
    const cached = this.#entries.get(text)
    if (cached !== undefined) return cached
    const program = compileRegex(text)
    const bytes =
      2 * text.length + baseBytes + (typeof program === 'string' ? 0 : program.programSize() * bytesPerInstruction)
    if (this.#bytes + bytes > this.#bytesMax) {
      this.#entries.clear()
      this.#bytes = 0
    }
    this.#entries.set(text, program)
    this.#bytes += bytes
    return program
  }
}

// The longest patterns in real use, for addresses and URLs, have a few thousand characters.
const charactersMax = 32 << 10

export function compileRegex(text: string): RegexOrError {
  if (text.length > charactersMax)
    return `error parsing regexp: expression too large: more than ${charactersMax} characters`
  try {
    return RE2JS.compile(text)
  } catch (error) {
    if (error instanceof RE2JSSyntaxException) return error.message
    throw error
  }
}
