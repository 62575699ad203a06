// Shares cores as Linux's scheduler does among cgroups: in proportion to their weights, but none gets more than it can
// use, and the others share what it leaves.

export interface Claim {
  readonly weight: number
  readonly cores: number
}

/** Returns the cores of each claim, in the same order. */
export function fairShares(cores: number, claims: readonly Claim[]): number[] {
  const indexed = claims.map(({ weight, cores }, index) => ({ weight, cores, index }))
  const shares: number[] = new Array(claims.length)
  let freeCores = cores
  let weights = claims.reduce((sum, { weight }) => sum + weight, 0)
  for (const claim of indexed.sort((a, b) => a.cores / a.weight - b.cores / b.weight)) {
    const share = Math.min(claim.cores, freeCores * Math.min(1, claim.weight / weights))
    shares[claim.index] = share
    freeCores -= share
    weights -= claim.weight
  }
  return shares
}
