question: The store leader's disk fills up, and then all three disks do. When does the API stop working?
answer: >-
  One full disk causes no outage, because another member takes over as leader. When all
  disks are full, writes fail but reads still succeed, so a read-only health check stays
  green. Writes recover automatically once there is free space.
cluster: { nodes: 1 }
probes:
  - call: api/write
    longestOutage: { atLeast: 3s }
  - call: api/read
steps:
  - fault: { action: fill-disk, targets: [store:leader] }
  - wait: 3s
  - name: with one full disk a write succeeds
    apply: { apiVersion: v1, kind: ConfigMap, metadata: { name: one-full } }
  - fault: { action: fill-disk, targets: ["control-*"] }
  - wait: 6s
  - name: with three full disks a read succeeds
    expect: { get: configmap/one-full }
  - fault: { action: heal, all: true }
  - wait: 4s
  - name: with free space a write succeeds again
    apply: { apiVersion: v1, kind: ConfigMap, metadata: { name: room-again } }
