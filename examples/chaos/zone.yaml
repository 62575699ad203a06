question: Pods are spread strictly over three zones, and one zone goes dark. Do the others take over?
answer: >-
  No. The dark zone still counts, with none of the pods, so one more in any other
  zone would break maxSkew. The new pod stays Pending beside two nodes with room
  until the zone is back. nodeTaintsPolicy: Honor would let it run.
cluster: { nodes: 3, zones: [a, b, c], nodeGrace: 8s }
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
          tolerations:
            - { key: node.kubernetes.io/unreachable, effect: NoExecute, operator: Exists, tolerationSeconds: 1 }
          topologySpreadConstraints:
            - maxSkew: 1
              topologyKey: topology.kubernetes.io/zone
              whenUnsatisfiable: DoNotSchedule
              labelSelector: { matchLabels: { app: web } }
steps:
  - fault: { action: cut, targets: [zone/b] }
  - name: the pod of zone b is replaced by one that fits nowhere
    wait: { get: pods, selector: app=web, condition: PodScheduled=False, count: 1 }
  - name: it goes on waiting
    expect: { get: pods, selector: app=web, condition: PodScheduled=False, count: 1 }
    for: 10s
