question: The store's leader can send messages but cannot receive any. Does it stay the leader?
answer: >-
  No. Its heartbeats keep the other members from starting an election, but it gets no
  responses, so it steps down and they elect a new leader. A third of all calls keep
  failing, because they go to the API server on the old leader's machine.
cluster: { nodes: 1, apiservers: 3 }
probes:
  - call: api/write
    answered: { atLeast: 20% }
steps:
  - fault: { action: cut, targets: ["control-*", store:leader], oneWay: true }
  - wait: 5s
  - name: only one member claims to be the leader
    expect: { parts: store, where: { standing: leader }, count: 1 }
    for: 5s
