# This experiment fails. The log is flushed every 200ms, so it takes several power losses to be likely to lose a commit.
# Run `sh image.sh | npx --no-install kabuki image load` once, and then `npx --no-install kabuki chaos run postgres-async-commit.yaml`.
question: Does PostgreSQL with synchronous_commit=off keep its commits at a power loss?
cluster: { runtime: runc, nodes: 2, stores: 1 }
manifests:
  - { apiVersion: v1, kind: ConfigMap, metadata: { name: postgres }, data: { OPTIONS: --synchronous_commit=off } }
  - manifests/postgres.yaml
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
