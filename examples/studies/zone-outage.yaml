# A run of 1,000 nodes takes minutes, and the runs are alike, so --seeds 1 is enough.
question: One of three zones dies. What limits the recovery?
cluster: { nodes: 30, zones: [a, b, c], runtime: simulated }
vary:
  cluster.nodes: [30, 300, 1000]
  cluster.nodeEvictionRate: [0.1, 10]
  cluster.kubeApiQps: [20, 100]
manifests:
  - apiVersion: apps/v1
    kind: Deployment
    metadata: { name: web }
    spec:
      replicas: 300
      selector: { matchLabels: { app: web } }
      template:
        metadata: { labels: { app: web } }
        spec: { containers: [{ name: web, image: nginx }] }
steps:
  - fault: { action: kill, targets: [zone/a], stayDown: true }
  - wait: { get: nodes, selector: topology.kubernetes.io/zone=a, condition: Ready=Unknown }
    within: 10m
    measure: last node not ready
  - wait: { get: nodes, selector: topology.kubernetes.io/zone=a, where: { "spec.taints[*].effect": NoExecute } }
    within: 1h
    measure: last node tainted
  - wait: { get: deployment/web, where: { status.readyReplicas: 300 } }
    within: 10m
    measure: all pods ready
