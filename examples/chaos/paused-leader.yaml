question: A leader is paused, is replaced, and wakes up. Are there two leaders then?
answer: >-
  There are two already while it sleeps: nobody can tell a paused process that it
  was replaced. It does no harm, since it can commit nothing alone, and it
  steps down at the first message that it reads.
cluster: { nodes: 1 }
probes:
  - call: api/write
steps:
  - fault: { action: pause, targets: [store:leader], id: asleep }
  - name: two members believe that they lead
    wait: { parts: store, where: { standing: leader }, count: 2 }
  - name: the new one takes writes
    apply: { apiVersion: v1, kind: ConfigMap, metadata: { name: written-meanwhile } }
  - fault: { action: heal, targets: [asleep] }
  - name: the old one steps down
    wait: { parts: store, where: { standing: leader }, count: 1 }
    within: 10s
eventually:
  - get: configmap/written-meanwhile
