# This experiment fails. The commits since the last flush of the log are lost.
# With the default wal_writer_delay of 200ms, these few writes would often all survive.
# Run `sh image.sh | npx kabuki image load` once, and then `npx kabuki chaos run postgres-async-commit.yaml`.
question: Does PostgreSQL with synchronous_commit=off keep its commits at a power loss?
cluster: { runtime: runc, nodes: 2, stores: 1 }
manifests:
  - { apiVersion: v1, kind: ConfigMap, metadata: { name: postgres }, data: { OPTIONS: --synchronous_commit=off --wal_writer_delay=10s } }
  - manifests/postgres.yaml
workload:
  image: example/databases:1
  check: set
  env: { PGHOST: postgres, PGUSER: postgres }
  setup: psql -c 'create table if not exists items (value int)' -c checkpoint
  write: psql -c "insert into items values ($VALUE)"
  read: psql -c 'select value from items'
  every: 500ms
steps:
  - wait: { writes: 20 }
  - fault: { action: kill, power: true, targets: [{ nodeFrom: echo postgres-0 }] }
  - wait: { writes: 10 }
