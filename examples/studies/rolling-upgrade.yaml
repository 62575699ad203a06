question: Each node of a pool is replaced by a new one. How many should be replaced at a time?
cluster:
  pools:
    general: { nodes: 6, zones: [a, b, c], bootTime: 1m }
vary:
  steps[upgrade].each.atOnce: [1, 2, 3, 6]
manifests:
  - apiVersion: apps/v1
    kind: Deployment
    metadata: { name: web }
    spec:
      replicas: 6
      selector: { matchLabels: { app: web } }
      template:
        metadata: { labels: { app: web } }
        spec:
          containers:
            - name: web
              image: nginx
              readinessProbe: { tcpSocket: { port: 80 }, initialDelaySeconds: 10 }
  - apiVersion: policy/v1
    kind: PodDisruptionBudget
    metadata: { name: web }
    spec: { maxUnavailable: 1, selector: { matchLabels: { app: web } } }
always:
  - { get: pods, selector: app=web, condition: Ready, atLeast: 5 }
steps:
  - name: upgrade
    measure: whole upgrade
    each: { pool: general, atOnce: 1 }
    steps:
      - addNodes: { like: $node }
      - { drain: $node, within: 10m }
      - removeNode: $node
