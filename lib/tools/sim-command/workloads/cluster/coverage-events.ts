// The events that a whole-cluster run may exercise.

/** The coverage events that runs count. A passing workload proves little if they never occur. */
export const clusterEvents = [
  'election', // A store election after the first.
  'follower snapshot',
  'torn tail',
  'indefinite write', // A user's write with an unknown outcome.
  'watch resumed', // A client resumed a watch from the last revision that it received.
  'watch relisted', // A client had to relist, because its revision had expired.
  'eviction', // A pod deleted because of its node's taints.
  'controller failover', // A new controller-manager became the leader, or a controller was restarted.
  'machine lost',
  'damaged log',
  'rejoin',
  'minority left behind',
  '1 store',
  '3 stores',
  '5 stores'
] as const
export type ClusterEventName = (typeof clusterEvents)[number]

/** Each of these must occur in a minimum fraction of seeds. */
export const requiredClusterEvents: readonly ClusterEventName[] = [
  'election',
  'follower snapshot',
  'torn tail',
  'indefinite write',
  'watch resumed',
  'eviction',
  'controller failover',
  'rejoin',
  'minority left behind',
  '1 store',
  '3 stores',
  '5 stores'
]
