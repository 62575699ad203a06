# One Redis server on a volume that loses unsynced data. The experiment provides its ConfigMap.
apiVersion: v1
kind: Service
metadata: { name: redis }
spec:
  selector: { app: redis }
  ports: [{ port: 6379 }]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: redis }
spec:
  serviceName: redis
  selector: { matchLabels: { app: redis } }
  template:
    metadata: { labels: { app: redis } }
    spec:
      containers:
        - name: redis
          image: example/databases:1
          imagePullPolicy: Never
          envFrom: [{ configMapRef: { name: redis } }]
          command:
            [redis-server, --dir, /data, --protected-mode, "no", --appendonly, "yes", --appendfsync, $(APPENDFSYNC)]
          readinessProbe: { tcpSocket: { port: 6379 }, periodSeconds: 1 }
          volumeMounts: [{ name: data, mountPath: /data }]
  volumeClaimTemplates:
    - metadata: { name: data }
      spec: { storageClassName: faulty, accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } }
