// Splits a pod's usage over its containers. The shares are whole numbers, and add up to the total.

export interface Claimant {
  /** This is 0 without a request. */
  readonly request: number
  /** This is infinite without a limit. */
  readonly limit: number
}

/**
 * The shares follow the requests, and are equal if there are none. No container can have used more than its limit, so
 * the others get the excess.
 */
export function splitUsage(total: number, claimants: readonly Claimant[]): number[] {
  const headroomOf = ({ request, limit }: Claimant): number => Math.min(limit / request || 0, Number.MAX_VALUE)
  const tightestFirst = [...claimants.entries()].sort(([, a], [, b]) => headroomOf(a) - headroomOf(b))
  const shares = claimants.map(() => 0)
  let left = total
  for (const [position, [index, { request, limit }]] of tightestFirst.entries()) {
    const waiting = tightestFirst.slice(position)
    const requested = waiting.reduce((sum, [, each]) => sum + each.request, 0)
    const fair = Math.round(requested === 0 ? left / waiting.length : (left * request) / requested)
    const share = waiting.length === 1 ? left : Math.min(fair, Math.floor(limit))
    shares[index] = share
    left -= share
  }
  return shares
}
