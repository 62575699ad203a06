# A pod serves 100 calls a second: each takes 1 ms, and its limit is 100m. That is also its request, so the autoscaler
# never sees more than 100%, however many calls wait.
question: The calls rise from 400 to 1,000 a second. How many fail until the autoscaler has caught up?
cluster: { nodes: 2, stores: 1 }
vary:
  deployment/web.spec.template.spec.containers[0].readinessProbe.initialDelaySeconds: [5, 30, 60]
  horizontalpodautoscaler/web.spec.metrics[0].resource.target.averageUtilization: [50, 80]
readyWithin: 2m
series:
  ready pods: { get: pods, condition: Ready }
  successful calls: { metric: rest_client_requests_total, parts: flooder, labels: { code: 2* } }
manifests:
  - apiVersion: apps/v1
    kind: Deployment
    metadata: { name: web }
    spec:
      replicas: 5
      selector: { matchLabels: { app: web } }
      template:
        metadata: { labels: { app: web } }
        spec:
          containers:
            - name: web
              image: nginx
              resources: { limits: { cpu: 100m } }
              # This stands for the start time. A command does not wait behind the calls, so the pod then stays ready.
              readinessProbe: { exec: { command: ["true"] }, initialDelaySeconds: 5, periodSeconds: 5 }
  - { apiVersion: v1, kind: Service, metadata: { name: web }, spec: { selector: { app: web }, ports: [{ port: 80 }] } }
  - apiVersion: autoscaling/v2
    kind: HorizontalPodAutoscaler
    metadata: { name: web }
    spec:
      scaleTargetRef: { apiVersion: apps/v1, kind: Deployment, name: web }
      minReplicas: 5
      maxReplicas: 20
      metrics: [{ type: Resource, resource: { name: cpu, target: { type: Utilization, averageUtilization: 50 } } }]
steps:
  - fault: { action: flood, id: usual, targets: [service/web], rate: 400 }
  - { wait: 3m, jitter: 15s }
  - fault: { action: heal, targets: [usual] }
  - fault: { action: flood, id: surge, targets: [service/web], rate: 1000 }
  - wait: { get: pods, condition: Ready, atLeast: 10 }
    within: 10m
    measure: ten pods ready
  - wait: 20s # The calls that still wait time out, or succeed.
  - { count: { flood: surge, of: timedOut }, measure: failed calls }
