// Describes faulty links between machines in a few sentences. A fault that divides the machines into two sides, or that
// isolates some of them, takes one sentence, however many links it affects.

import { firstNames, formatCount } from '../../runtime/std/index.js'

/** Maps each machine to those at the other end of its faulty links. */
type Peers = Map<string, Set<string>>

/** Every link between a machine of `side` and one of `otherSide` is faulty. The two may be the same machines. */
interface Block {
  readonly side: readonly string[]
  readonly otherSide: readonly string[]
}

/** The words that complete the sentences "a is … b" and "a and b are … each other". */
interface LinkPhrase {
  readonly singular: string
  readonly plural: string
  /** The words for all other machines. */
  readonly others: string
}

export const linkPhrases = {
  cut: { singular: 'is cut off from', plural: 'are cut off from', others: 'all others' },
  slow: { singular: 'is slow to reach', plural: 'are slow to reach', others: 'all others' },
  healed: { singular: 'can reach', plural: 'can reach', others: 'the others' }
} as const satisfies Record<string, LinkPhrase>

const blocksMax = 3
const namesMax = 3

/** `links` holds `from>to` pairs, usually in both directions. `machines` does not include external nodes. */
export function describeLinks(machines: readonly string[], links: readonly string[], phrase: LinkPhrase): string[] {
  const peers = peersOf(links)
  const sentences: string[] = []
  const isolated = machines.filter(name => isIsolated(name, machines, peers))
  if (isolated.length > 0) sentences.push(describeIsolation(isolated, machines, phrase))
  removeBlock(peers, { side: isolated, otherSide: machines })
  for (let count = 0; count < blocksMax && peers.size > 0; count++) {
    const block = largestBlockOf(peers)
    sentences.push(describeBlock(block, machines, phrase))
    removeBlock(peers, block)
  }
  const pairs = peers.values().reduce((sum, { size }) => sum + size, 0) / 2
  if (pairs === 0) return sentences
  return [...sentences, `${formatCount(pairs, 'more pair')} of machines ${phrase.plural} each other`]
}

function peersOf(links: readonly string[]): Peers {
  const peers: Peers = new Map()
  const add = (name: string, peer: string): void => void peers.getOrInsertComputed(name, () => new Set()).add(peer)
  for (const link of links) {
    const [from = '', to = ''] = link.split('>')
    add(from, to)
    add(to, from)
  }
  return peers
}

function isIsolated(name: string, machines: readonly string[], peers: Peers): boolean {
  const own = peers.get(name)
  return own !== undefined && machines.length > 2 && machines.every(other => other === name || own.has(other))
}

function removeBlock(peers: Peers, { side, otherSide }: Block): void {
  const remove = (name: string, peer: string): void => {
    const own = peers.get(name)
    own?.delete(peer)
    if (own?.size === 0) peers.delete(name)
  }
  for (const name of side)
    for (const peer of otherSide) {
      remove(name, peer)
      remove(peer, name)
    }
}

/** Machines with the same peers form one side. Machines that are also each other's peers are on both sides. */
function largestBlockOf(peers: Peers): Block {
  const sides = new Map<string, string[]>()
  const meshes = new Map<string, string[]>()
  for (const [name, own] of peers) {
    sides.getOrInsert([...own].sort().join(' '), []).push(name)
    meshes.getOrInsert([name, ...own].sort().join(' '), []).push(name)
  }
  const blocks: Block[] = [...sides].map(([key, side]) => ({ side, otherSide: key.split(' ') }))
  for (const side of meshes.values()) if (side.length > 2) blocks.push({ side, otherSide: side })
  return blocks.reduce((largest, block) => (linkCountOf(block) > linkCountOf(largest) ? block : largest))
}

const linkCountOf = ({ side, otherSide }: Block): number =>
  side === otherSide ? (side.length * (side.length - 1)) / 2 : side.length * otherSide.length

function describeIsolation(isolated: readonly string[], machines: readonly string[], phrase: LinkPhrase): string {
  if (isolated.length === 1) return `${isolated[0]} ${phrase.singular} ${phrase.others}`
  if (isolated.length === machines.length) return `${formatNames(isolated)} ${phrase.plural} each other`
  return `${formatNames(isolated)} ${phrase.plural.replace(' ', ' each ')} ${phrase.others}`
}

function describeBlock({ side, otherSide }: Block, machines: readonly string[], phrase: LinkPhrase): string {
  const all = new Set([...side, ...otherSide])
  if (side === otherSide || all.size === 2) return `${formatNames([...all])} ${phrase.plural} each other`
  const [smaller, larger] = side.length <= otherSide.length ? [side, otherSide] : [otherSide, side]
  const isRest = larger.length > namesMax && all.size === machines.length && machines.every(name => all.has(name))
  const verb = smaller.length === 1 ? phrase.singular : phrase.plural
  return `${formatNames(smaller)} ${verb} ${isRest ? `the other ${larger.length} machines` : formatNames(larger)}`
}

function formatNames(names: readonly string[]): string {
  const sorted = names.toSorted((a, b) => (sortKeyOf(a) < sortKeyOf(b) ? -1 : 1))
  if (sorted.length > namesMax + 1) return firstNames(sorted, namesMax)
  return sorted.join(', ').replace(/, (?=[^,]*$)/, ' and ')
}

/** With padding, worker-2 sorts before worker-10. */
const sortKeyOf = (name: string): string => name.replace(/\d+$/, digits => digits.padStart(6, '0'))
