// Builds the error message for a store that has lost revisions that it had already reported, as happens when etcd is
// restored from a backup.
//
// Caches, watches and controllers all assume that revisions only grow, so the cluster stops serving until they have all
// been restarted.

export const formatRestoredMessage = (evidence: string): string =>
  `etcd was restored or replaced under the running cluster (${evidence}). Stop the cluster and start it again, so that it reads what etcd has now`
