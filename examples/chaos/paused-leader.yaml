question: A leader is paused, is replaced, and then resumes. Are there two leaders now?
answer: >-
  There are two even during the pause, because a paused process cannot learn that it was
  replaced. This is harmless: the old leader cannot commit anything alone, and it steps
  down as soon as it reads a message. A third of the requests stall until the API server
  gives up the paused member, which takes at least 10 s.
cluster: { nodes: 1 }
probes:
  - call: api/write
steps:
  - fault: { action: pause, targets: [store:leader], id: asleep }
  - name: two members claim to be the leader
    wait: { parts: store, where: { standing: leader }, count: 2 }
  - name: the API server stops asking the paused member
    wait: { calls: 10 }
  - name: the new leader accepts writes
    apply: { apiVersion: v1, kind: ConfigMap, metadata: { name: written-meanwhile } }
  - fault: { action: heal, targets: [asleep] }
  - name: the old leader steps down
    wait: { parts: store, where: { standing: leader }, count: 1 }
    within: 10s
eventually:
  - get: configmap/written-meanwhile
