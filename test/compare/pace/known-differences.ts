// Lists the operations whose time in the simulator is known to differ from upstream's.

export const knownDifferences: readonly string[] = [
  // The simulator is too fast in each of these, whose pace no rate limit or delay sets alone.
  'batch 1: roll DaemonSet 25',
  'batch 3: create Pod 68',
  'batch 3: create Job 5',
  'batch 3: create Deployment 116',
  'batch 3: drain StatefulSet 418',
  'batch 4: delete the namespace of Deployment 276',
  'batch 4: scale up StatefulSet 7',
  'batch 4: drain ReplicaSet 135',
  // Seven real containers started in 3.6 s. Simulated ones take 1 to 1.8 s, so the seed decides whether that is close.
  'batch 3: create StatefulSet 7'
]
