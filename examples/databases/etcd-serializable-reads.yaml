# This experiment fails. The partitioned member responds from its own, stale copy.
# Run `sh image.sh | npx --no-install kabuki image load` once, and then `npx --no-install kabuki chaos run etcd-serializable-reads.yaml`.
question: Are etcd's serializable reads up to date during a partition?
cluster: { runtime: runc, nodes: 3, stores: 1 }
manifests: [manifests/etcd.yaml]
workload:
  image: example/databases:1
  check: register
  env: { ETCDCTL_ENDPOINTS: "etcd:2379" }
  write: etcdctl put register $VALUE
  read: etcdctl get register --consistency=s --print-value-only
  every: 750ms
  timeout: 2s
steps:
  - wait: { writes: 5 }
  - name: partition the leader from the other members
    fault:
      action: partition
      targets: [{ podFrom: etcdctl endpoint status --cluster | grep true }, pod/app=etcd]
  - wait: { writes: 15 }
