# The twin of slow-store-costs-lease.yaml. MicroK8s lengthened the Lease for this reason, in
# https://github.com/canonical/microk8s/pull/2203. The renew deadline must rise too, because a request gets half of it.
# In exchange, nothing leads for a minute after a leader has died.
question: The store needs 3 s for each sync, and Leases last a minute. Does the controller manager keep leading?
answer: Yes. Its renewals are slow, but they succeed.
cluster: { nodes: 1, stores: 1, leaderElectLeaseDurationMs: 60000, leaderElectRenewDeadlineMs: 40000 }
steps:
  - fault: { action: slow-disk, targets: [store], by: 3s, for: 2m }
  - name: "outcome: the controller manager keeps leading"
    expect: { parts: controller-manager, where: { leads: true }, count: 1 }
    for: 2m
