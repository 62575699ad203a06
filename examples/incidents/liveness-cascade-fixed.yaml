# The twin of liveness-cascade.yaml. The liveness probe waits for 5 s, and may fail 12 times in a row.
question: One of three nodes is lost, and the other pods get more calls than they can serve. What happens?
answer: They are slow, but keep serving five of six calls.
cluster: { nodes: 3, stores: 1 }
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
          containers:
            - name: web
              image: nginx
              resources: { limits: { cpu: 200m } } # A call takes 1 ms, so this serves 200 a second.
              livenessProbe: { httpGet: { port: 80 }, timeoutSeconds: 5, failureThreshold: 12 }
  - { apiVersion: v1, kind: Service, metadata: { name: web }, spec: { selector: { app: web }, ports: [{ port: 80 }] } }
steps:
  - fault: { action: flood, targets: [service/web], rate: 480 }
  - wait: 10s
  - fault: { action: kill, targets: [worker-2], power: true, stayDown: true }
  - name: "outcome: no container is restarted"
    expect: { get: pods, where: { "status.containerStatuses[0].restartCount": 0 }, atLeast: 3 }
    for: 5m
