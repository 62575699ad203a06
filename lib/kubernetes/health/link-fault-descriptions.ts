// Describes faulty links between machines in sentences.

/**
 * `links` holds `from>to` pairs, usually in both directions. `relation` is a phrase such as "cut off from", which
 * completes the sentence "a is … all others".
 */
export function describeLinks(machines: readonly string[], links: readonly string[], relation: string): string[] {
  const pairs = new Set(links.map(link => link.split('>').sort().join(' and ')))
  const byMachine = new Map<string, string[]>()
  for (const pair of pairs) for (const name of pair.split(' and ')) byMachine.set(name, [...(byMachine.get(name) ?? []), pair])
  const ownMachines = new Set(machines) // "All others" does not include external nodes.
  const pairsOf = (name: string): readonly string[] =>
    (byMachine.get(name) ?? []).filter(pair => pair.split(' and ').every(end => ownMachines.has(end)))
  const isolated = machines.filter(name => machines.length > 2 && pairsOf(name).length >= machines.length - 1)
  for (const name of isolated) for (const pair of pairsOf(name)) pairs.delete(pair)
  return [...isolated.map(name => `${name} is ${relation} all others`), ...[...pairs].map(pair => `${pair} are ${relation} each other`)]
}
