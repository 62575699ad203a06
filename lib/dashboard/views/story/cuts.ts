// Describes a change in the network as a sentence about which machines can reach each other.

import { counted } from '../../../runtime/std/index.js'
import { listed } from '../naming.js'

/** Describes the difference between two sets of cut links, each written as `from>to`. Returns an empty string if nothing changed. */
export function cutsSentence(before: readonly string[], now: readonly string[], machines: readonly string[]): string {
  const known = new Set(before)
  const left = new Set(now)
  const added = now.filter(way => !known.has(way))
  const healed = before.filter(way => !left.has(way))
  if (added.length === 0 && healed.length === 0) return ''
  if (now.length === 0) return 'All machines can reach each other again'
  if (added.length === 0) return waysSentence(healed, 'can reach', 'again')
  const parts = partsOf(left, machines)
  const isSplitAnew = parts.length > 1 && parts.map(String).join('|') !== partsOf(known, machines).map(String).join('|')
  return isSplitAnew ? splitSentence(parts) : waysSentence(added, 'can no longer reach', '')
}

/**
 * Groups the machines into partitions, largest first. Two machines are connected if the link between them works in at
 * least one direction.
 */
export function partsOf(cuts: ReadonlySet<string>, machines: readonly string[]): string[][] {
  const parts: string[][] = []
  const rest = new Set(machines)
  for (const first of machines) {
    if (!rest.delete(first)) continue
    const part = [first]
    for (const machine of part)
      for (const other of rest)
        if (!cuts.has(`${machine}>${other}`) || !cuts.has(`${other}>${machine}`)) {
          part.push(other)
          rest.delete(other)
        }
    parts.push(part)
  }
  return parts.sort((a, b) => b.length - a.length)
}

function splitSentence([, ...parts]: readonly (readonly string[])[]): string {
  const small = parts[0] ?? []
  if (parts.length > 1 && parts.some(part => part.length > 1))
    return `The network splits into ${parts.length + 1} partitions: ${parts.map(listed).join(' | ')} | the others`
  const names = parts.length > 1 ? parts.flat() : small
  if (names.length === 1) return `${names[0]} is cut off from all others`
  return `${listed(names)} are cut off from ${parts.length > 1 ? 'all others' : 'the others'}`
}

function waysSentence(ways: readonly string[], verb: string, again: string): string {
  const sentence = (from: string, to: string): string => `${from} ${verb} ${to}${again === '' ? '' : ` ${again}`}`
  const pairs = ways.map(way => way.split('>') as [string, string])
  const [[from, to]] = pairs as [[string, string]]
  if (pairs.length === 1) return sentence(from, to)
  if (pairs.length === 2 && pairs[1]?.[0] === to && pairs[1][1] === from) return sentence(`${from} and ${to}`, 'each other')
  if (pairs.every(pair => pair[0] === from)) return sentence(from, listed(pairs.map(pair => pair[1])))
  if (pairs.every(pair => pair[1] === to)) return sentence(listed(pairs.map(pair => pair[0])), to)
  const links = new Set(pairs.map(pair => [...pair].sort().join('>')))
  return again === ''
    ? `${counted(links.size, 'link')} between machines ${links.size === 1 ? 'is' : 'are'} cut`
    : `${counted(links.size, 'link')} between machines ${links.size === 1 ? 'works' : 'work'} again`
}
