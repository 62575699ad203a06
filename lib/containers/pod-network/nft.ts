// Nft: writes a table in the language of nft(8). Pure.

import { formatIp, isFour, parseIpRange } from '../../runtime/std/index.js'

export class Table {
  readonly #name: string
  readonly #parts: string[] = []
  readonly #names = new Map<string, string>() // By content.

  constructor(name: string) {
    this.#name = name
  }

  /** Only a table that is there can be deleted, so it is made first. */
  get text(): string {
    const table = `table ip ${this.#name}`
    return `${table}\ndelete ${table}\n${table} {\n${this.#parts.join('')}}\n`
  }

  add(part: string): void {
    this.#parts.push(part)
  }

  /** The name of a chain with these rules. Those that are alike are one. */
  chain(kind: string, rules: readonly string[]): string {
    return this.#named(kind, rules.join('\n'), name => chain(name, rules))
  }

  /** How rules refer to a set of these addresses, which must be some. */
  set(addresses: readonly string[]): string {
    const elements = `elements = { ${[...new Set(addresses)].join(', ')} }`
    return `@${this.#named('pods', elements, name => `  set ${name} { type ipv4_addr; ${elements}; }\n`)}`
  }

  #named(kind: string, content: string, partOf: (name: string) => string): string {
    const known = this.#names.get(content)
    if (known !== undefined) return known
    const name = `${kind}_${this.#names.size}`
    this.#names.set(content, name)
    this.add(partOf(name))
    return name
  }
}

export const chain = (name: string, rules: readonly string[]): string =>
  `  chain ${name} {\n${rules.map(rule => `    ${rule}\n`).join('')}  }\n`

/** An address or range of IPv4 in its one spelling; undefined for all else. No other text of a user's may come into a table. */
export function nftRange(text: string): string | undefined {
  const range = parseIpRange(text)
  if (range === undefined || !isFour(range.first)) return undefined
  return range.bits === 128 ? formatIp(range.first) : `${formatIp(range.first)}/${range.bits - 96}`
}
