# Three Redis servers, each with a Sentinel beside it, as the common Helm charts deploy them.
apiVersion: v1
kind: ConfigMap
metadata: { name: redis-scripts }
data:
  # A pod that starts asks the Sentinels for the primary. If none responds, it is redis-0.
  find-primary.sh: |
    domain=redis-peers.default.svc.cluster.local
    self=$(hostname).$domain
    primary=$(timeout 3 redis-cli -h sentinel -p 26379 sentinel get-master-addr-by-name main | head -n 1)
    primary=${primary:-redis-0.$domain}
  redis.sh: |
    . /scripts/find-primary.sh
    [ "$primary" = "$self" ] || set -- --replicaof "$primary" 6379
    exec redis-server --dir /data --appendonly yes --protected-mode no \
      --repl-diskless-sync-delay 0 --replica-announce-ip "$self" "$@"
  sentinel.sh: |
    . /scripts/find-primary.sh
    if [ ! -s /data/sentinel.conf ]; then
      until timeout 3 redis-cli -h "$primary" ping; do sleep 1; done
      cat >/data/sentinel.conf <<END
    sentinel resolve-hostnames yes
    sentinel announce-hostnames yes
    sentinel announce-ip $self
    sentinel monitor main $primary 6379 2
    sentinel down-after-milliseconds main 3000
    sentinel failover-timeout main 5000
    END
    fi
    exec redis-server /data/sentinel.conf --sentinel
---
apiVersion: v1
kind: Service
metadata: { name: sentinel }
spec:
  selector: { app: redis }
  ports: [{ port: 26379 }]
---
apiVersion: v1
kind: Service
metadata: { name: redis-peers }
spec:
  selector: { app: redis }
  clusterIP: None
  publishNotReadyAddresses: true
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: redis }
spec:
  replicas: 3
  serviceName: redis-peers
  podManagementPolicy: Parallel
  selector: { matchLabels: { app: redis } }
  template:
    metadata: { labels: { app: redis } }
    spec:
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - { topologyKey: kubernetes.io/hostname, labelSelector: { matchLabels: { app: redis } } }
      containers:
        - name: redis
          image: example/databases:1
          imagePullPolicy: Never
          command: [sh, /scripts/redis.sh]
          readinessProbe: { tcpSocket: { port: 6379 }, periodSeconds: 2 }
          volumeMounts: [{ name: data, mountPath: /data }, { name: scripts, mountPath: /scripts }]
        - name: sentinel
          image: example/databases:1
          imagePullPolicy: Never
          command: [sh, /scripts/sentinel.sh]
          readinessProbe: { tcpSocket: { port: 26379 }, periodSeconds: 2 }
          volumeMounts: [{ name: data, mountPath: /data }, { name: scripts, mountPath: /scripts }]
      volumes: [{ name: scripts, configMap: { name: redis-scripts } }]
  volumeClaimTemplates:
    - metadata: { name: data }
      spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } }
