// Reduces a moment of a run to an abstract state, so that a search can measure its coverage and tell whether it still
// finds new states.
//
// Terms, counters and logs grow forever, so their values are dropped. The abstraction keeps how each fact compares with
// the same fact of the other actors, plus booleans and words such as "leader". Actors with the same role are
// interchangeable. A state covers two facts of all actors, because with all facts at once nearly every moment would be
// new.

import type { Fields } from '../fault-steps/index.js'

/** Facts and actors beyond these limits are ignored, because the work grows with the number of pairs. */
const columnsMax = 32
const actorsMax = 24
const peersMax = 7
const wordPattern = /^[a-z][a-z _-]{0,23}$/i

export const isWord = (value: unknown): boolean => typeof value === 'string' && wordPattern.test(value)

function hashOf(text: string): number {
  let hash = 0x811c9dc5
  for (let at = 0; at < text.length; at++) hash = Math.imul(hash ^ text.charCodeAt(at), 0x01000193)
  return hash
}

function mixHashes(a: number, b: number): number {
  const hash = Math.imul(a ^ (b + 0x9e3779b9 + (a << 6)), 0x85ebca6b)
  return Math.imul(hash ^ (hash >>> 15), 0xc2b2ae35) ^ (hash >>> 13)
}

/** The values of one fact across all actors. */
interface Column {
  readonly key: number
  readonly values: unknown[]
  /** This fact's contribution to the hash of each actor. */
  readonly hashes: number[]
}

export class AbstractStates {
  readonly #addresses: readonly string[]
  readonly #roles: readonly number[]
  readonly #columns = new Map<string, Column>()
  readonly #changed = new Set<Column>()

  constructor(roles: ReadonlyMap<string, string>) {
    const counts = new Map<string, number>()
    const isTracked = ([, role]: [string, string]): boolean =>
      (counts.set(role, (counts.get(role) ?? 0) + 1).get(role) as number) <= peersMax
    const tracked = [...roles].filter(isTracked).slice(0, actorsMax)
    this.#addresses = tracked.map(([address]) => address)
    this.#roles = tracked.map(([, role]) => hashOf(role))
  }

  /** Reports a hash for each pair of facts of which one has changed since the last call. */
  report(onState: (hash: number) => void): void {
    for (const column of this.#changed)
      for (const other of this.#columns.values()) {
        let hash = 0
        for (let at = 0; at < this.#roles.length; at++)
          hash =
            (hash + mixHashes(this.#roles[at] as number, ((column.hashes[at] ?? 0) + (other.hashes[at] ?? 0)) | 0)) | 0
        onState(hash)
      }
    this.#changed.clear()
  }

  /** Sets one fact of an actor. An object value must be passed as JSON text. */
  set(address: string, name: string, value: Fields[string]): void {
    const at = this.#addresses.indexOf(address)
    if (at < 0) return
    if (!this.#columns.has(name)) {
      if (this.#columns.size >= columnsMax) return
      this.#columns.set(name, { key: hashOf(name), values: [], hashes: [] })
    }
    const column = this.#columns.get(name) as Column
    const { key, values, hashes } = column
    if (values[at] === value) return
    values[at] = value
    for (let index = 0; index < values.length; index++) {
      const hash = values[index] === undefined ? 0 : mixHashes(key, this.#abstract(values, index))
      if (hashes[index] !== hash) this.#changed.add(column)
      hashes[index] = hash
    }
  }

  #abstract(values: readonly unknown[], at: number): number {
    const value = values[at]
    if (typeof value === 'number') return 16 + count(values, other => typeof other === 'number' && other < value)
    if (typeof value !== 'string') return value === true ? 1 : 2
    if (isWord(value)) return hashOf(value)
    const address = this.#addresses[at] as string
    if (address === value || address.startsWith(`${value}/`)) return 3
    // A log is either behind another one, equal to it, or has diverged from it.
    const head = value.slice(0, -1)
    const equal = count(values, other => other === value)
    const ahead = count(
      values,
      other => typeof other === 'string' && other.length > value.length && other.startsWith(head)
    )
    const longer = /^[[{]/.test(value)
      ? count(values, other => typeof other === 'string' && other.length > value.length)
      : 0
    return mixHashes(equal, ahead + 256 * longer)
  }
}

function count(values: readonly unknown[], predicate: (value: unknown) => boolean): number {
  let total = 0
  for (const value of values) if (predicate(value)) total++
  return total
}
