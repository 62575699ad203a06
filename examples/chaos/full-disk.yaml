question: The disk of the store's leader fills up, and then all three do. When does the API stop?
answer: >-
  One full disk stops nothing: the leader hands over, and the others write on. With all
  full no write succeeds, yet reads still answer, so a check that only reads stays
  green. Writes come back by themselves once there is room.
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
  - name: with three, it can still be read
    expect: { get: configmap/one-full }
  - fault: { action: heal, all: true }
  - wait: 4s
  - name: with room again a write succeeds
    apply: { apiVersion: v1, kind: ConfigMap, metadata: { name: room-again } }
