# This experiment fails. The old primary keeps accepting writes, and discards them when it rejoins.
# Run `sh image.sh | npx --no-install kabuki image load` once, and then `npx --no-install kabuki chaos run redis-sentinel-partition.yaml`.
question: Does Redis Sentinel keep acknowledged writes when its primary is partitioned?
cluster: { runtime: runc, nodes: 3, stores: 1 }
manifests: [manifests/redis-sentinel.yaml]
workload:
  image: example/databases:1
  check: set
  env: { FIND_PRIMARY: redis-cli -h sentinel -p 26379 sentinel get-master-addr-by-name main }
  # A failover is possible only when each Sentinel has discovered both replicas.
  setup: for n in 0 1 2; do redis-cli -h redis-$n.redis-peers -p 26379 info | grep slaves=2,sentinels=3 || exit; done
  write: redis-cli -e -h $($FIND_PRIMARY | head -n 1) sadd values $VALUE
  read: redis-cli -e -h $($FIND_PRIMARY | head -n 1) smembers values
  every: 1s
  settle: 5s
steps:
  - wait: { writes: 10 }
  - name: partition the primary from the other servers
    fault: { action: partition, targets: [{ podFrom: $FIND_PRIMARY }, pod/app=redis] }
  # A failover takes about 5 s. On a busy machine, a Sentinel may first spend 30 s in TILT mode.
  - wait: 45s
