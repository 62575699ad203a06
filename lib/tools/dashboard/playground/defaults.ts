// The playground's cluster configuration and default seed.

export const seedDefault = 7

/** How many of each component the playground runs. Each control machine has at most one of each. */
export type Replicas = Readonly<Record<'apiservers' | 'controllerManagers' | 'schedulers', number>>

export const replicasDefault: Replicas = { apiservers: 1, controllerManagers: 1, schedulers: 1 }
export const replicasMax = 3

/** The options for the cluster's topology. */
export const playgroundClusterConfig = { runtime: 'simulated', unknownImages: 'simulate' } as const

/** The file of the site that holds the run of `kabuki playground EXPERIMENT`. */
export const servedRunFile = 'experiment.json'
