# Six pods can serve 1,000 calls a second: a call takes 3 ms, and each pod has half a core.
question: A Service can serve 1,000 calls a second. How many may it get, and still survive the loss of a zone?
cluster: { nodes: 6, zones: [a, b, c], stores: 1 }
vary:
  steps[calls].fault.rate: [400, 475, 550, 625, 700]
  cluster.zones: [[a, b], [a, b, c]]
series:
  successful calls: { metric: rest_client_requests_total, parts: flooder, labels: { code: 2* } }
manifests:
  - apiVersion: apps/v1
    kind: Deployment
    metadata: { name: web }
    spec:
      replicas: 6
      selector: { matchLabels: { app: web } }
      template:
        metadata: { labels: { app: web }, annotations: { kabuki.dev/call-cpu: 3ms } }
        spec:
          topologySpreadConstraints:
            - maxSkew: 1
              topologyKey: topology.kubernetes.io/zone
              whenUnsatisfiable: ScheduleAnyway
              labelSelector: { matchLabels: { app: web } }
          containers: [{ name: web, image: nginx, resources: { limits: { cpu: 500m } } }]
  - { apiVersion: v1, kind: Service, metadata: { name: web }, spec: { selector: { app: web }, ports: [{ port: 80 }] } }
steps:
  - name: calls
    fault: { action: flood, id: calls, targets: [service/web], rate: 450, timeout: 1s }
  - { wait: 15s, jitter: 10s }
  - fault: { action: kill, targets: [zone/a], power: true, stayDown: true }
  - wait: 2m
  - { count: { flood: calls, of: timedOut }, measure: failed calls }
