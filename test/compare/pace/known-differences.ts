// Lists the operations whose time in the simulator is known to differ from upstream's.

export const knownDifferences: readonly string[] = [
  // The simulator is too fast in each of these, whose pace no rate limit or delay sets alone.
  'batch 1: roll DaemonSet 25',
  'batch 2: roll StatefulSet 29',
  'batch 3: create Pod 68',
  'batch 3: create Job 5',
  'batch 3: create Deployment 116',
  'batch 3: drain StatefulSet 418',
  'batch 4: delete the namespace of Deployment 276',
  'batch 4: scale up StatefulSet 7',
  'batch 4: drain StatefulSet 8',
  'batch 4: drain ReplicaSet 135',
  // Seven real containers started in 3.6 s. Simulated ones take 1 to 1.8 s, so the seed decides whether that is close.
  'batch 3: create StatefulSet 7',
  // A round of evictions moves a second pod if the first one's replacement is ready before the round ends. Upstream so
  // saved one retry of 5 s. The simulator does in some seeds, or if each request takes 10 ms longer.
  'batch 2: drain with a budget Deployment 4'
]
