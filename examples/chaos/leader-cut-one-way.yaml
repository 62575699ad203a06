question: The store's leader can still speak, but hears nobody. Does it stay the leader?
answer: >-
  No, and nobody has to depose it. Its heartbeats keep the others from voting,
  but it misses their answers, steps down by itself, and so lets them elect another.
  A third of all calls go on failing: those that reach the apiserver beside it.
cluster: { nodes: 1, apiservers: 3 }
probes:
  - call: api/write
    answered: { atLeast: 20% }
steps:
  - fault: { action: cut, targets: ["control-*", store:leader], oneWay: true }
  - wait: 5s
  - name: only one member believes that it leads
    expect: { parts: store, where: { standing: leader }, count: 1 }
    for: 5s
