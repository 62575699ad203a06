// Lists the probes that are known to differ from upstream. docs/reference/fidelity/failures.md gives the reasons.

export const knownDifferences: readonly string[] = [
  'API server, partition: a new pod is bound',
  'control machine, kill: a new Deployment is ready',
  'controller-manager, partition: waiting work is done',
  'scheduler, partition: the Lease changes hands',
  'scheduler, partition: waiting work is done',
  'store quota: Leases'
]
