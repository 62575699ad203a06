# Three members, one on each node but worker-4.
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: etcd }
spec:
  replicas: 3
  serviceName: etcd-peers
  podManagementPolicy: Parallel
  selector: { matchLabels: { app: etcd } }
  template:
    metadata: { labels: { app: etcd } }
    spec:
      runtimeClassName: runc
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms:
              - matchExpressions:
                  [{ key: kubernetes.io/hostname, operator: In, values: [worker-1, worker-2, worker-3] }]
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - { topologyKey: kubernetes.io/hostname, labelSelector: { matchLabels: { app: etcd } } }
      containers:
        - name: etcd
          image: example/etcd:1
          imagePullPolicy: Never
          env:
            - { name: POD, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
          command:
            - etcd
            - --name=$(POD)
            - --data-dir=/data/etcd
            - --pre-vote
            - --listen-peer-urls=http://0.0.0.0:2380
            - --listen-client-urls=http://0.0.0.0:2379
            - --initial-advertise-peer-urls=http://$(POD).etcd-peers:2380
            - --advertise-client-urls=http://$(POD).etcd-peers:2379
            - --initial-cluster=etcd-0=http://etcd-0.etcd-peers:2380,etcd-1=http://etcd-1.etcd-peers:2380,etcd-2=http://etcd-2.etcd-peers:2380
          readinessProbe: { httpGet: { path: /health, port: 2379 }, periodSeconds: 2 }
          volumeMounts: [{ name: data, mountPath: /data }]
  volumeClaimTemplates:
    - metadata: { name: data }
      spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } }
---
apiVersion: v1
kind: Service
metadata: { name: etcd-peers }
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: etcd }
---
apiVersion: v1
kind: Service
metadata: { name: etcd }
spec:
  selector: { app: etcd }
  ports: [{ port: 2379 }]
