// The store's guarantees about leases, each stated as one sentence.

export const leaseGuarantees = {
  leaseLives: 'unless revoked, a lease lasts for its TTL after its last acknowledged grant or renewal, allowing for clock error',
  leaseEnds: 'under a stable leader, a lease that is not renewed expires within its TTL plus the time limit',
  leaseGoneForEver: 'a lease that was reported as gone never reappears',
  leaseKeysGone: 'a lease’s keys are deleted when the lease ends',
  leaseKeysTogether: 'a lease’s keys are deleted atomically',
  leaseKeysTrue: 'the keys reported for a lease are exactly those attached to it',
  leaseTimeTrue: 'a lease lasts for its reported remaining TTL, allowing for clock error, and that never exceeds the granted TTL'
} as const
