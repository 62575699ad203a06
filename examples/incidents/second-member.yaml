# Adding a second member loses the quorum
#
# Someone joined a second control plane machine, which advertised an address that the first could not reach.
# etcd had already counted it as a voter, so the quorum was two. The working cluster stopped, and the new member
# could not even be removed, because that takes a quorum too.
#
# Reported by balboah in https://github.com/kubernetes/kubeadm/issues/2275
# Left out: kubeadm, which now adds a learner first. Here a worker gets the new member, and a partition stands
# for the wrong address. The steps call `kabuki store`, so they run on threads, and need `kabuki` on the PATH.
#
#   kabuki chaos run examples/incidents/second-member.yaml
question: A store of one member gets a second, which it cannot reach. Does the first keep working?
answer: No. A majority of two is two, so the store has no leader, and cannot undo the change.
cluster: { nodes: 1, stores: 1 }
steps:
  - fault: { action: partition, targets: [control-0, worker-1] }
  - run: kabuki store add worker-1 --data-dir "$(dirname "$KUBECONFIG")"
  - name: "symptom: the store loses its leader"
    wait: { parts: store, where: { leads: true }, count: 0 }
    within: 20s
  - name: "symptom: the new member cannot be removed"
    run: kabuki store remove worker-1 --data-dir "$(dirname "$KUBECONFIG")" 2>&1 | grep 'no leader'
  - why: store
    contains: [partitioned control-0, added worker-1/store, the majority became 2 of 2, only from 1 of 2 voters]
