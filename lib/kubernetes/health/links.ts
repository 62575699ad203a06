// Describes faulty links between machines in sentences.

/**
 * `ways` holds `from>to` pairs, usually in both directions. `how` is a phrase such as "cut off from", which completes
 * the sentence "a is … all others".
 */
export function linksInWords(machines: readonly string[], ways: readonly string[], how: string): string[] {
  const pairs = new Set(ways.map(way => way.split('>').sort().join(' and ')))
  const byMachine = new Map<string, string[]>()
  for (const pair of pairs) for (const name of pair.split(' and ')) byMachine.set(name, [...(byMachine.get(name) ?? []), pair])
  const known = new Set(machines) // "All others" does not include external nodes.
  const of = (name: string): readonly string[] =>
    (byMachine.get(name) ?? []).filter(pair => pair.split(' and ').every(end => known.has(end)))
  const alone = machines.filter(name => machines.length > 2 && of(name).length >= machines.length - 1)
  for (const name of alone) for (const pair of of(name)) pairs.delete(pair)
  return [...alone.map(name => `${name} is ${how} all others`), ...[...pairs].map(pair => `${pair} are ${how} each other`)]
}
