question: Each node is drained in turn, as in an upgrade. How does one replica compare with three replicas and a PodDisruptionBudget?
answer: >-
  The single replica is down whenever its node is drained. Unlike a rollout, an eviction
  stops the old pod before the new one is ready. The three replicas stay available,
  because the budget makes each drain wait until the previously evicted pod has a ready
  replacement.
cluster: { nodes: 3 }
manifests:
  - manifests/one-and-three.yaml
probes:
  - call: service/one
    longestOutage: { atLeast: 2s }
  - call: service/three
    timeout: 5s
    answered: { atLeast: 99% }
    longestOutage: { atMost: 1s }
always:
  - { get: pods, selector: app=three, condition: Ready, atLeast: 2 }
steps:
  - drain: worker-1
  - uncordon: worker-1
  - drain: worker-2
  - uncordon: worker-2
  - drain: worker-3
