question: Every node is drained in turn, as for an upgrade. What do the users of one replica see, and those of three with a budget?
answer: >-
  One replica is down whenever its node is drained: an eviction ends the old pod before the new one
  is ready, unlike a rollout. Three with a budget answer throughout, because the
  second drain waits until the pod of the first is ready again.
cluster: { nodes: 3 }
manifests:
  - manifests/one-and-three.yaml
probes:
  - call: service/one
    longestOutage: { atLeast: 2s }
  - call: service/three
    longestOutage: { atMost: 1s }
always:
  - { get: pods, selector: app=three, condition: Ready, atLeast: 2 }
steps:
  - drain: worker-1
  - { patch: node/worker-1, with: { spec: { unschedulable: false } } }
  - drain: worker-2
  - { patch: node/worker-2, with: { spec: { unschedulable: false } } }
  - drain: worker-3
