// Computes a node's capacity and what of it is allocatable. All quantities are canonical, as the API returns them, so
// that a kubelet finds its own status unchanged.

import { getOwn } from '../../runtime/std/index.js'
import { nodeCapacityDefault } from '../names/index.js'
import { canonicalQuantity, formatQuantity, quantity } from '../object/index.js'
import type { NodeSpec } from './nodes.js'

type Amount = string | number
type Amounts = Readonly<Record<string, Amount | undefined>>

export interface NodeResources {
  /** Default: 8. */
  readonly cpu?: Amount
  /** Default: 16Gi. */
  readonly memory?: Amount
  /** Default: 110. */
  readonly pods?: Amount
  /** Other resources, such as `{ 'nvidia.com/gpu': 4 }`. */
  readonly capacity?: Amounts
  /** What pods may request: amounts, or a share of the CPU and memory such as `90%`. Default: everything. */
  readonly allocatable?: Amounts | string
}

type Sized = Pick<NodeSpec, 'capacity' | 'allocatable'>

const nanoPerMilli = 1_000_000n
const nanoPerUnit = 1_000_000_000n

/** A resource whose capacity changes keeps its allocatable share, unless `allocatable` names it. */
export function withResources<Node extends Sized>(node: Node, resources: NodeResources): Node {
  const { cpu, memory, pods, allocatable } = resources
  const changed = { ...canonical(resources.capacity), ...canonical({ cpu, memory, pods }) }
  const resized = { capacity: { ...node.capacity, ...changed } }
  const shares = Object.entries(node.allocatable ?? {}).map(([name, amount]) => {
    const capacity = getOwn(changed, name)
    if (capacity === undefined) return [name, amount]
    return [name, shareOf(name, capacity, quantity(amount).nano, quantity(capacityOf(node, name)).nano)]
  })
  const given = typeof allocatable === 'string' ? percentageOf(resized, allocatable) : canonical(allocatable)
  const amounts = { ...Object.fromEntries(shares), ...given }
  return { ...node, ...resized, ...(Object.keys(amounts).length > 0 && { allocatable: amounts }) }
}

export const capacityOf = ({ capacity }: Sized, name: string): string =>
  getOwn(capacity, name) ?? getOwn(nodeCapacityDefault, name) ?? '0'

function canonical(amounts: Amounts = {}): Record<string, string> {
  const given = Object.entries(amounts).filter(([, amount]) => amount !== undefined)
  return Object.fromEntries(given.map(([name, amount]) => [name, canonicalQuantity(String(amount))]))
}

function percentageOf(node: Sized, percentage: string): Record<string, string> {
  const basisPoints = BigInt(Math.round(100 * Number.parseFloat(percentage)))
  const amountOf = (name: string): string => shareOf(name, capacityOf(node, name), basisPoints, 10_000n)
  return { cpu: amountOf('cpu'), memory: amountOf('memory') }
}

/** Only CPUs come in fractions. The result is rounded down. */
function shareOf(name: string, capacity: string, part: bigint, whole: bigint): string {
  if (whole === 0n) return capacity
  const { nano, format } = quantity(capacity)
  const step = name === 'cpu' ? nanoPerMilli : nanoPerUnit
  return formatQuantity({ nano: ((nano * part) / whole / step) * step, format })
}
