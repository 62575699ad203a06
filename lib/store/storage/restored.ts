// Restored: what is said when a store has lost revisions that it had told, as an etcd does that is put back to a backup.
//
// Caches, watches and controllers all rest on revisions that only grow. So the cluster refuses to go on until all of them start anew.

export const restoredText = (sign: string): string =>
  `etcd was restored or replaced under the running cluster (${sign}). Stop the cluster and start it again, so that it reads what etcd has now`
