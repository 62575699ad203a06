// Formats the table of nodes that run outside this process, for `kabuki status`.

import type { ForeignNodeLine } from '../../lib/kubernetes/health/index.js'
import { printableLine } from '../../lib/runtime/std/index.js'
import { table } from './table.js'

/** If there are more than `shownMax`, real nodes come first, and within each kind the nodes that are not ready. */
export function renderForeignNodes(nodes: readonly ForeignNodeLine[], shownMax = nodes.length): string {
  const rank = ({ isOfKabuki, isReady }: ForeignNodeLine): number => 2 * Number(isOfKabuki) + Number(isReady)
  const shown = nodes.length <= shownMax ? nodes : nodes.toSorted((a, b) => rank(a) - rank(b)).slice(0, shownMax)
  const rows = shown.map(({ name, isReady, isOfKabuki, address, kubeletVersion, containerRuntime, pods }) => {
    const runs = isOfKabuki ? 'in another kabuki process' : [kubeletVersion, containerRuntime].filter(Boolean).join(', ')
    return [name, isReady ? 'Ready' : 'NotReady', address, String(pods), runs].map(text => printableLine(text))
  })
  const more = shown.length === nodes.length ? '' : `\nand ${nodes.length - shown.length} more: \`kabuki status --all\``
  return table(['OTHER NODE', 'STATE', 'ADDRESS', 'PODS', 'RUNS'], rows) + more
}
