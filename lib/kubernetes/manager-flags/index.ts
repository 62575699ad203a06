// The flags of kube-controller-manager that tune its pace. The command line, `startCluster`, experiments and the
// controllers all read this table.

export interface ManagerFlag {
  readonly description: string
  readonly default: number
  readonly min: number
  readonly max: number
  readonly isFractional?: true
}

const rate = { min: 0, max: 1_000_000, isFractional: true } as const
const workers = (objects: string, count: number): ManagerFlag => ({
  description: `how many ${objects} are synced at once`,
  default: count,
  min: 1,
  max: 1_000
})

/** Each name is that of upstream's flag, in camel case. */
export const managerFlags = {
  kubeApiQps: { description: 'how many requests each controller may send a second', default: 20, ...rate, min: 0.01 },
  kubeApiBurst: { description: 'how many it may send at once, after a rest', default: 30, min: 1, max: 1_000_000 },
  nodeEvictionRate: { description: 'how many failed nodes of a zone are emptied a second', default: 0.1, ...rate },
  secondaryNodeEvictionRate: { description: 'that rate in a large, unhealthy zone', default: 0.01, ...rate },
  largeClusterSizeThreshold: {
    description: 'a zone with more nodes is large; a small, unhealthy one evicts nothing',
    default: 50,
    min: 0,
    max: 1_000_000
  },
  unhealthyZoneThreshold: {
    description: 'the share of failed nodes that makes a zone unhealthy',
    default: 0.55,
    ...rate,
    max: 1
  },
  concurrentCronJobSyncs: workers('CronJobs', 5),
  concurrentDaemonsetSyncs: workers('DaemonSets', 2),
  concurrentDeploymentSyncs: workers('Deployments', 5),
  concurrentEndpointSyncs: workers('Endpoints', 5),
  concurrentEphemeralvolumeSyncs: workers('pods with ephemeral volumes', 5),
  concurrentGcSyncs: workers('objects of the garbage collector', 20),
  concurrentHorizontalPodAutoscalerSyncs: workers('autoscalers', 5),
  concurrentJobSyncs: workers('Jobs', 5),
  concurrentNamespaceSyncs: workers('deleted namespaces', 10),
  concurrentRcSyncs: workers('ReplicationControllers', 5),
  concurrentReplicasetSyncs: workers('ReplicaSets', 5),
  concurrentResourceQuotaSyncs: workers('ResourceQuotas', 5),
  concurrentServiceEndpointSyncs: workers('Services’ EndpointSlices', 5),
  concurrentServiceaccountTokenSyncs: workers('token Secrets', 5),
  concurrentStatefulsetSyncs: workers('StatefulSets', 5),
  concurrentTtlAfterFinishedSyncs: workers('finished Jobs', 5)
} satisfies Readonly<Record<string, ManagerFlag>>

export type ManagerFlagName = keyof typeof managerFlags
export type ManagerFlagValues<V = number> = Readonly<Record<ManagerFlagName, V>>
export type GivenManagerFlags = Partial<ManagerFlagValues<number | undefined>>

export const managerFlagNames = Object.keys(managerFlags) as ManagerFlagName[]

export function mapManagerFlags<V>(map: (flag: ManagerFlag) => V): ManagerFlagValues<V> {
  return Object.fromEntries(managerFlagNames.map(name => [name, map(managerFlags[name])])) as ManagerFlagValues<V>
}

/** Returns the flags that have a value, without the other options. */
export function pickManagerFlags(options: GivenManagerFlags): Partial<ManagerFlagValues> {
  const given = managerFlagNames.filter(name => options[name] !== undefined)
  return Object.fromEntries(given.map(name => [name, options[name]]))
}
