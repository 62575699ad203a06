// The playground's cluster configuration and default seed.

export const seedDefault = 7

/** What the plan of a cluster is asked for. Nodes are given up soon, so that one sees it. */
export const playgroundShape = { runtime: 'simulated', unknownImages: 'simulate', nodeGraceMs: 4_000 } as const
