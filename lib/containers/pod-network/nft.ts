// Builds a table in the language of nft(8), and the transactions that replace an older table with it.

import { formatIp, isIpv4, parseIpRange } from '../../runtime/std/index.js'

/**
 * In a user namespace the kernel accepts 208 KiB per transaction (net.core.wmem_default). One character of a rule takes
 * at most 7 bytes.
 */
const transactionCharsMax = 24_000
const rulesPerChunkMax = 16
const elementsPerChunkMax = 200

export class NftTable {
  /**
   * The definitions of chains and sets, each of which refers only to earlier ones. Packets reach them only through a
   * hook.
   */
  readonly definitions: string[] = []
  readonly hooks: string[] = []
  readonly #names = new Map<string, string>() // The generated names, keyed by the content of the chain or set.

  /**
   * Adds a base chain with a `type` such as `filter hook input priority filter`. A chain without rules is omitted, so
   * that it adds no cost per packet.
   */
  hook(name: string, type: string, rules: readonly string[]): void {
    if (rules.length > 0) this.hooks.push(chain(name, [`type ${type}`, ...rules]))
  }

  /** Returns the name of a chain with these rules. Identical chains are shared. */
  chain(kind: string, rules: readonly string[]): string {
    const isLong = rules.some(rule => rule.length > transactionCharsMax / rulesPerChunkMax)
    return this.#defineOnce(kind, rules.join('\n'), name =>
      slices(rules, isLong ? 1 : rulesPerChunkMax).map(slice => chain(name, slice))
    )
  }

  /** Adds a chain with a fixed name. */
  define(name: string, rules: readonly string[]): void {
    this.definitions.unshift(chain(name, rules))
  }

  /** Returns an `@name` reference to a set of these addresses. The list must not be empty. */
  set(addresses: readonly string[]): string {
    const definitionsOf = (name: string): string[] =>
      slices([...new Set(addresses)], elementsPerChunkMax).map(
        slice => `set ${name} { type ipv4_addr; elements = { ${slice.join(', ')} }; }`
      )
    return `@${this.#defineOnce('pods', addresses.join(), definitionsOf)}`
  }

  #defineOnce(kind: string, content: string, definitionsOf: (name: string) => readonly string[]): string {
    const existing = this.#names.get(content)
    if (existing !== undefined) return existing
    const name = `${kind}_${this.#names.size}`
    this.#names.set(content, name)
    this.definitions.push(...definitionsOf(name))
    return name
  }
}

/**
 * Returns the inputs for `nft -f`, in order. Most tables need only one. The table `oldTable` stays in effect until the
 * last transaction, which switches to the new table atomically.
 */
export function transactionsOf({ definitions, hooks }: NftTable, name: string, oldTable: string): readonly string[] {
  const groups = batchesOf(definitions)
  // Deleting a missing table fails, so the table is created first.
  const deleteTable = (table: string): string => `table ip ${table}\ndelete table ip ${table}\n`
  return groups.map((group, index) => {
    const [start, end] = [index === 0 ? deleteTable(name) : '', index === groups.length - 1]
    return `${start}table ip ${name} {\n${group}${end ? hooks.join('\n') : ''}\n}\n${end ? deleteTable(oldTable) : ''}`
  })
}

/** Groups commands into as few transactions as the size limit allows. There is always at least one. */
export function batchesOf(parts: readonly string[]): string[] {
  const batches = ['']
  for (const part of parts) {
    const last = batches.length - 1
    if ((batches[last] as string).length + part.length > transactionCharsMax) batches.push(`${part}\n`)
    else batches[last] += `${part}\n`
  }
  return batches
}

/** Rules that look up `key` among entries such as `10.0.0.1 : drop`. */
export const verdictMapRules = (key: string, entries: readonly string[]): string[] =>
  slices(entries, elementsPerChunkMax).map(slice => `${key} vmap { ${slice.join(', ')} }`)

/**
 * Returns the canonical form of an IPv4 address or range, or undefined for anything else. No other user-supplied text
 * may be put into a table.
 */
export function nftRange(text: string): string | undefined {
  const range = parseIpRange(text)
  if (range === undefined || !isIpv4(range.first)) return undefined
  return range.bits === 128 ? formatIp(range.first) : `${formatIp(range.first)}/${range.bits - 96}`
}

const chain = (name: string, rules: readonly string[]): string => `chain ${name} { ${rules.join('; ')}; }`

const slices = <V>(values: readonly V[], size: number): (readonly V[])[] =>
  Array.from({ length: Math.ceil(values.length / size) }, (_, index) => values.slice(index * size, (index + 1) * size))
