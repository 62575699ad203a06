# Slow disks cause elections
#
# Three etcd members took steady writes on a shared disk, on which some syncs lasted for seconds. A leader sends
# no heartbeat while it waits for a sync, so the members held repeated elections although the network was fine.
#
# Reported by nearbyfly in https://github.com/etcd-io/etcd/issues/7312
# Left out: the spread of the sync times, and etcd's warnings about late heartbeats. Here the leader's disk
# stalls twice for 3 s. A longer election timeout is the advice in https://github.com/etcd-io/etcd/issues/7617
#
#   kabuki chaos run examples/incidents/slow-store-disk.yaml --sim
#   kabuki playground '#incident=slow-store-disk&view=raft'
question: A sync of the store's leader takes 3 s, on a healthy network. Does it stay the leader?
answer: No. It sends no heartbeats while it waits, so the others elect a new leader after their election timeout.
cluster: { nodes: 0 }
probes:
  - { call: api/write }
steps:
  - fault: { action: slow-disk, targets: [store:leader], by: 3s, for: 1s }
  - name: "symptom: a new leader is elected while the old one waits for its disk"
    wait: { parts: store, where: { standing: leader }, count: 2 }
    within: 5s
  - wait: 5s
  - fault: { action: slow-disk, targets: [store:leader], by: 3s, for: 1s }
  - name: "symptom: the next stall causes another election"
    wait: { parts: store, where: { standing: leader }, count: 2 }
    within: 5s
  - why: store
    contains: [slowed the disk, had not heard from]
