question: How long does a write take to reach its last watcher?
cluster: { nodes: 1, stores: 1, cpus: 1 }
vary:
  cluster.nodes: [1, 10, 30, 100]
manifests:
  - { apiVersion: v1, kind: Service, metadata: { name: web }, spec: { ports: [{ port: 80 }] } }
steps:
  - { wait: 5s, jitter: 10s }
  - name: write
    patch: service/web
    with: { metadata: { labels: { version: "2" } } }
  - wait: { watchers: service/web }
    since: write
    measure: last watcher
