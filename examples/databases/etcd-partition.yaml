# Run `sh image.sh | npx --no-install kabuki image load` once, and then `npx --no-install kabuki chaos run etcd-partition.yaml`.
question: Does etcd keep acknowledged writes when its leader is partitioned?
answer: Yes. A leader acknowledges a write only after a majority has stored it.
cluster: { runtime: runc, nodes: 3, stores: 1 }
manifests: [manifests/etcd.yaml]
workload:
  image: example/databases:1
  check: set
  env: { ETCDCTL_ENDPOINTS: "etcd:2379" }
  write: etcdctl put values/$VALUE $VALUE
  read: etcdctl get values/ --prefix --print-value-only
  every: 750ms
  timeout: 2s
steps:
  - wait: { writes: 5 }
  - name: partition the leader from the other members
    fault:
      action: partition
      targets: [{ podFrom: etcdctl endpoint status --cluster | grep true }, pod/app=etcd]
  - wait: { writes: 25 }
