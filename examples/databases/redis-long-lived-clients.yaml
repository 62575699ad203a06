# Run `sh image.sh | npx --no-install kabuki image load` once, and then `npx --no-install kabuki chaos run redis-long-lived-clients.yaml`.
# For the client in Node, use an image with Node, `files: [clients/client.mjs]` and `client: node client.mjs`.
question: Do clients that keep their connections see any anomaly when Redis loses power?
answer: No. With appendfsync always, every read returns each acknowledged write exactly once.
cluster: { runtime: runc, nodes: 2, stores: 1 }
manifests:
  - { apiVersion: v1, kind: ConfigMap, metadata: { name: redis }, data: { APPENDFSYNC: always } }
  - manifests/redis.yaml
workload:
  image: example/databases:1
  check: set
  files: [clients/client.py]
  client: python3 client.py
  tolerate: []
steps:
  - wait: { writes: 500 }
  - fault: { action: kill, power: true, targets: [{ nodeOf: service/redis }] }
  - wait: { writes: 500 }
