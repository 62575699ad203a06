// Lets a test on threads see an eviction without advancing the clock by seven minutes, each of which costs seconds of
// CPU time. The simulations test the default of 300 s.

export const tolerations = [
  { key: 'node.kubernetes.io/unreachable', operator: 'Exists', effect: 'NoExecute', tolerationSeconds: 10 }
]

/** By this time after the loss of its node, a pod with these tolerations has been evicted. */
export const evictionMs = 90_000
