question: The store's leader can send packets but cannot receive any. Does it stay the leader?
answer: >-
  No. The members talk over TCP, which stalls without acknowledgements, so its heartbeats
  stop arriving too. It steps down, and the others elect a new leader. A third of all calls
  keep failing, because they go to the API server on the old leader's machine. At first, so
  does a third of the rest, because the other API servers still ask that member.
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
