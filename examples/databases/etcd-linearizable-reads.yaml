# Run `sh image.sh | npx --no-install kabuki image load` once, and then `npx --no-install kabuki chaos run etcd-linearizable-reads.yaml`.
question: Are etcd's default reads up to date during a partition?
answer: Yes. A member that cannot reach a majority does not respond to them.
cluster: { runtime: runc, nodes: 3, stores: 1 }
manifests: [manifests/etcd.yaml]
workload:
  image: example/databases:1
  check: register
  env: { ETCDCTL_ENDPOINTS: "etcd:2379" }
  write: etcdctl put register $VALUE
  read: etcdctl get register --print-value-only
  every: 750ms
  timeout: 2s
steps:
  - wait: { writes: 5 }
  - name: partition the leader from the other members
    fault:
      action: partition
      targets: [{ podFrom: etcdctl endpoint status --cluster | grep true }, pod/app=etcd]
  - wait: { writes: 15 }
