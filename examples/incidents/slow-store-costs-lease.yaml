# A slow store costs the controller manager its Lease
#
# An overloaded etcd responded so slowly that the requests for the controller manager's Lease timed out. The
# controller manager exited, restarted, took the Lease again, and exited again. No controller ran in between,
# although nothing had crashed.
#
# Reported by yelhouti in https://github.com/kubernetes/kubernetes/issues/108380
# Left out: the load, to which each restart added. Here the store's disk is slow, twice for 40 s.
#
#   kabuki chaos run examples/incidents/slow-store-costs-lease.yaml --sim
#   kabuki playground '#incident=slow-store-costs-lease'
question: The store needs 3 s for each sync. Does the controller manager keep leading?
answer: No. Its renewals queue behind other writes and time out, so it exits after 10 s. That repeats whenever the store is slow.
cluster: { nodes: 1, stores: 1 }
steps:
  - fault: { action: slow-disk, targets: [store], by: 3s, for: 40s }
  - name: wait until the controller manager loses its Lease
    wait: { parts: controller-manager, where: { leads: true }, count: 0 }
  - name: wait until it leads again
    wait: { parts: controller-manager, where: { leads: true }, count: 1 }
  - fault: { action: slow-disk, targets: [store], by: 3s, for: 40s }
  - name: wait until it loses its Lease again
    wait: { parts: controller-manager, where: { leads: true }, count: 0 }
  - name: "symptom: the controller manager has lost its Lease again"
    expect: { parts: controller-manager, where: { leads: true }, count: 0 }
    for: 15s
  - why: controller-manager
    contains: [slowed the disk, not been able to renew it for 10 s]
