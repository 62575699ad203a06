# Run `sh image.sh | npx --no-install kabuki image load` once, and then `npx --no-install kabuki chaos run postgres-defaults.yaml`.
question: Does PostgreSQL with its defaults keep its commits at a power loss?
answer: Yes. It syncs its log before it acknowledges a commit.
cluster: { runtime: runc, nodes: 2, stores: 1 }
manifests: [manifests/postgres.yaml]
workload:
  image: example/databases:1
  check: set
  env: { PGHOST: postgres, PGUSER: postgres }
  setup: psql -c 'create table if not exists items (value int)' -c checkpoint
  write: psql -c "insert into items values ($VALUE)"
  read: psql -c 'select value from items'
  every: 150ms
steps:
  - &outage
    steps:
      - wait: { writes: 10 }
      - fault: { action: kill, power: true, targets: [worker-1] }
  - steps: [*outage, *outage, *outage, *outage, *outage, *outage, *outage]
