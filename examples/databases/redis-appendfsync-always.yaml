# Run `sh image.sh | npx --no-install kabuki image load` once, and then `npx --no-install kabuki chaos run redis-appendfsync-always.yaml`.
question: Does Redis with appendfsync always keep acknowledged writes at a power loss?
answer: Yes. It syncs its log before it responds.
cluster: { runtime: runc, nodes: 2, stores: 1 }
manifests:
  - { apiVersion: v1, kind: ConfigMap, metadata: { name: redis }, data: { APPENDFSYNC: always } }
  - manifests/redis.yaml
workload:
  image: example/databases:1
  check: set
  write: redis-cli -e -h redis sadd values $VALUE
  read: redis-cli -e -h redis smembers values
  every: 500ms
steps:
  - wait: { writes: 20 }
  - fault: { action: kill, power: true, targets: [{ nodeFrom: echo redis-0 }] }
  - wait: { writes: 10 }
