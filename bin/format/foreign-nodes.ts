// Foreign nodes: the table of `kabuki status` for the nodes that run outside this process.

import type { ForeignNodeLine } from '../../lib/kubernetes/health/index.js'
import { printableLine } from '../../lib/runtime/std/index.js'
import { table } from './table.js'

/** Of more than `shownMax`, real ones come first, and of each sort those that are not ready. */
export function renderForeignNodes(nodes: readonly ForeignNodeLine[], shownMax = nodes.length): string {
  const rank = ({ isOfKabuki, isReady }: ForeignNodeLine): number => 2 * Number(isOfKabuki) + Number(isReady)
  const shown = nodes.length <= shownMax ? nodes : nodes.toSorted((a, b) => rank(a) - rank(b)).slice(0, shownMax)
  const rows = shown.map(({ name, isReady, isOfKabuki, address, kubeletVersion, containerRuntime, pods }) => {
    const runs = isOfKabuki ? 'in another kabuki' : [kubeletVersion, containerRuntime].filter(Boolean).join(', ')
    return [name, isReady ? 'Ready' : 'NotReady', address, String(pods), runs].map(text => printableLine(text))
  })
  const more = shown.length === nodes.length ? '' : `\nand ${nodes.length - shown.length} more: \`kabuki status --all\``
  return table(['OTHER NODE', 'STATE', 'ADDRESS', 'PODS', 'RUNS'], rows) + more
}
