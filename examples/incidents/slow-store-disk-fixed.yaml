# The twin of slow-store-disk.yaml. The election timeout is longer than the slowest sync.
question: A sync of the store's leader takes 3 s, and the election timeout is 5 s. Does it stay the leader?
answer: Yes. Writes still wait for the disk, and a leader that really hangs is now replaced later.
cluster: { nodes: 0, electionTimeoutMs: 5000 }
probes:
  - { call: api/write }
steps:
  - fault: { action: slow-disk, targets: [store:leader], by: 3s, for: 1s }
  - name: "outcome: the leader outlasts the stall"
    expect: { parts: store, where: { standing: follower }, count: 2 }
    for: 7s
  - fault: { action: slow-disk, targets: [store:leader], by: 3s, for: 1s }
  - name: "outcome: it outlasts the next stall too"
    expect: { parts: store, where: { standing: follower }, count: 2 }
    for: 7s
