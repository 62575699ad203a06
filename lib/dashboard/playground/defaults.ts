// The playground's cluster configuration and default seed.

export const seedDefault = 7

/** The options for the cluster's topology. The node grace period is short, so that users can see a node failure being detected. */
export const playgroundClusterConfig = { runtime: 'simulated', unknownImages: 'simulate', nodeGraceMs: 4_000 } as const
