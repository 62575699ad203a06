// Hides the values of Secret objects in traces and in the files that a failure leaves, because people share those.

import { decodeBase64, encodeBase64, tryAtob } from '../std/index.js'

interface MaybeSecret {
  readonly kind?: string
  readonly data?: unknown
  readonly stringData?: unknown
}

/** A shorter value, such as `1` or `yes`, also occurs by chance. */
const valueLengthMin = 4
/** These members say what a record is, so it cannot be read without them. */
const structuralKeys = ['what', 'kind', 'apiVersion', 'source']

export class SecretFilter {
  /** The longest come first, because one value may contain another. */
  readonly #values: readonly string[]
  readonly #escaped: readonly string[]

  /** Objects of other kinds are ignored. */
  constructor(objects: readonly MaybeSecret[]) {
    const valuesOf = (map: unknown): string[] => Object.values(map ?? {}).filter(value => typeof value === 'string')
    const pairs = objects
      .filter(({ kind }) => kind === 'Secret')
      .flatMap(({ data, stringData }) => [
        ...valuesOf(data).map(encoded => ({
          encoded,
          plain: tryAtob(encoded) === undefined ? encoded : new TextDecoder().decode(decodeBase64(encoded))
        })),
        ...valuesOf(stringData).map(plain => ({ plain, encoded: encodeBase64(new TextEncoder().encode(plain)) }))
      ])
    // A log has a long value line by line, and perhaps inside JSON or a URL.
    const forms = pairs.flatMap(({ plain, encoded }) =>
      plain.length < valueLengthMin
        ? []
        : [
            encoded,
            JSON.stringify(plain).slice(1, -1),
            encodeURIComponent(plain.replace(/\p{Cs}/gu, '')),
            ...plain.split('\n')
          ]
    )
    this.#values = [...new Set(forms.map(form => form.trim()))]
      .filter(form => form.length >= valueLengthMin)
      .sort((a, b) => b.length - a.length)
    this.#escaped = this.#values.map(value => JSON.stringify(value).slice(1, -1))
  }

  text(text: string): string {
    return this.#values.reduce((rest, value) => rest.replaceAll(value, '<secret>'), text)
  }

  /** Filters a line of JSON. Most have no Secret, and need not be parsed. */
  jsonLine(line: string): string {
    return this.#escaped.some(value => line.includes(value)) ? this.json(JSON.parse(line)) : line.trimEnd()
  }

  /** Returns one line of JSON. */
  json(value: unknown): string {
    return JSON.stringify(value, (key, member) =>
      typeof member === 'string' && !structuralKeys.includes(key) ? this.text(member) : member
    )
  }
}
