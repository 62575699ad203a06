# The twin of flapping-link.yaml. The members use pre-vote, which is the default since etcd 3.5.
question: The link between the store's leader and one follower keeps failing. Does pre-vote protect the leader?
answer: Yes. The follower finds no majority for an election, so it keeps its term and rejoins quietly. The writes that the API server sends to it still fail, but the others go on.
cluster: { nodes: 0, preVote: true }
probes:
  - { call: api/write, timeout: 500ms, answered: { atLeast: 60% }, longestOutage: { atMost: 250ms } }
steps:
  - fault: { action: partition, targets: [store:leader, store:follower], for: 2500ms }
  - name: "outcome: the store never lacks a leader"
    expect: { parts: store, where: { leads: true }, count: 1 }
    for: 6s
  - fault: { action: partition, targets: [store:leader, store:follower], for: 2500ms }
  - name: "outcome: the store never lacks a leader"
    expect: { parts: store, where: { leads: true }, count: 1 }
    for: 6s
  - fault: { action: partition, targets: [store:leader, store:follower], for: 2500ms }
  - name: "outcome: the store never lacks a leader"
    expect: { parts: store, where: { leads: true }, count: 1 }
    for: 6s
