// Formats the table of nodes that run outside this process, for `kabuki status`.

import type { ExternalNodeLine } from '../../lib/kubernetes/health/index.js'
import { toPrintableLine } from '../../lib/runtime/std/index.js'
import { formatTable } from './table.js'

/** If there are more than `shownMax`, real nodes come first, and within each kind the nodes that are not ready. */
export function renderExternalNodes(nodes: readonly ExternalNodeLine[], shownMax = nodes.length): string {
  const rank = ({ isOfKabuki, isReady }: ExternalNodeLine): number => 2 * Number(isOfKabuki) + Number(isReady)
  const shown = nodes.length <= shownMax ? nodes : nodes.toSorted((a, b) => rank(a) - rank(b)).slice(0, shownMax)
  const rows = shown.map(({ name, isReady, isOfKabuki, address, kubeletVersion, containerRuntime, pods }) => {
    const runs = isOfKabuki
      ? 'in another kabuki process'
      : [kubeletVersion, containerRuntime].filter(Boolean).join(', ')
    return [name, isReady ? 'Ready' : 'NotReady', address, String(pods), runs].map(text => toPrintableLine(text))
  })
  const more = shown.length === nodes.length ? '' : `\nand ${nodes.length - shown.length} more: \`kabuki status --all\``
  return formatTable(['OTHER NODE', 'STATE', 'ADDRESS', 'PODS', 'RUNS'], rows) + more
}
