question: Pods are spread strictly across three zones, and one zone goes down. Do the other zones take over?
answer: >-
  No. The failed zone still counts and now has no pods, so a second pod in any other zone
  would violate maxSkew. The new pod stays Pending until the zone recovers, even though
  two nodes have room. Setting nodeTaintsPolicy: Honor would let it run.
cluster: { nodes: 3, zones: [a, b, c] }
manifests:
  - apiVersion: apps/v1
    kind: Deployment
    metadata: { name: web }
    spec:
      replicas: 3
      selector: { matchLabels: { app: web } }
      template:
        metadata: { labels: { app: web } }
        spec:
          containers: [{ name: web, image: nginx }]
          topologySpreadConstraints:
            - maxSkew: 1
              topologyKey: topology.kubernetes.io/zone
              whenUnsatisfiable: DoNotSchedule
              labelSelector: { matchLabels: { app: web } }
steps:
  - fault: { action: cut, targets: [zone/b] }
  - clock: 6m
  - name: the pod in zone b gets an unschedulable replacement
    wait: { get: pods, selector: app=web, condition: PodScheduled=False, count: 1 }
  - name: the replacement stays Pending
    expect: { get: pods, selector: app=web, condition: PodScheduled=False, count: 1 }
    for: 10s
