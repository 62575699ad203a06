// Describes a change in the network as a sentence about which machines can reach each other.

import { formatCount } from '../../../runtime/std/index.js'
import { formatNameList } from './wording.js'

/**
 * Describes the difference between two sets of cut links, each written as `from>to`. Returns an empty string if nothing
 * changed.
 */
export function describeNetworkChange(
  before: readonly string[],
  now: readonly string[],
  machines: readonly string[]
): string {
  const previousCuts = new Set(before)
  const currentCuts = new Set(now)
  const added = now.filter(link => !previousCuts.has(link))
  const healed = before.filter(link => !currentCuts.has(link))
  if (added.length === 0 && healed.length === 0) return ''
  if (now.length === 0) return 'All machines can reach each other again'
  if (added.length === 0) return describeLinks(healed, 'can reach', 'again')
  const partitions = findPartitions(currentCuts, machines)
  const isNewSplit =
    partitions.length > 1 &&
    partitions.map(String).join('|') !== findPartitions(previousCuts, machines).map(String).join('|')
  return isNewSplit ? describePartitions(partitions) : describeLinks(added, 'can no longer reach', '')
}

/**
 * Groups the machines into partitions, largest first. Two machines are connected if the link between them works in at
 * least one direction.
 */
export function findPartitions(cuts: ReadonlySet<string>, machines: readonly string[]): string[][] {
  const partitions: string[][] = []
  const unassigned = new Set(machines)
  for (const first of machines) {
    if (!unassigned.delete(first)) continue
    const partition = [first]
    for (const machine of partition)
      for (const other of unassigned)
        if (!cuts.has(`${machine}>${other}`) || !cuts.has(`${other}>${machine}`)) {
          partition.push(other)
          unassigned.delete(other)
        }
    partitions.push(partition)
  }
  return partitions.sort((a, b) => b.length - a.length)
}

function describePartitions([, ...partitions]: readonly (readonly string[])[]): string {
  const small = partitions[0] ?? []
  if (partitions.length > 1 && partitions.some(partition => partition.length > 1))
    return `The network splits into ${partitions.length + 1} partitions: ${partitions.map(formatNameList).join(' | ')} | the others`
  const names = partitions.length > 1 ? partitions.flat() : small
  if (names.length === 1) return `${names[0]} is cut off from all others`
  return `${formatNameList(names)} are cut off from ${partitions.length > 1 ? 'all others' : 'the others'}`
}

function describeLinks(directedLinks: readonly string[], verb: string, suffix: string): string {
  const sentence = (from: string, to: string): string => `${from} ${verb} ${to}${suffix === '' ? '' : ` ${suffix}`}`
  const pairs = directedLinks.map(link => link.split('>') as [string, string])
  const [[from, to]] = pairs as [[string, string]]
  if (pairs.length === 1) return sentence(from, to)
  if (pairs.length === 2 && pairs[1]?.[0] === to && pairs[1][1] === from)
    return sentence(`${from} and ${to}`, 'each other')
  if (pairs.every(pair => pair[0] === from)) return sentence(from, formatNameList(pairs.map(pair => pair[1])))
  if (pairs.every(pair => pair[1] === to)) return sentence(formatNameList(pairs.map(pair => pair[0])), to)
  const links = new Set(pairs.map(pair => [...pair].sort().join('>')))
  return suffix === ''
    ? `${formatCount(links.size, 'link')} between machines ${links.size === 1 ? 'is' : 'are'} cut`
    : `${formatCount(links.size, 'link')} between machines ${links.size === 1 ? 'works' : 'work'} again`
}
