# One PostgreSQL server on a volume that loses unsynced data. An experiment can pass OPTIONS in a ConfigMap.
apiVersion: v1
kind: Service
metadata: { name: postgres }
spec:
  selector: { app: postgres }
  ports: [{ port: 5432 }]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: postgres }
spec:
  serviceName: postgres
  selector: { matchLabels: { app: postgres } }
  template:
    metadata: { labels: { app: postgres } }
    spec:
      # A fault that names the node follows the last write sooner than one with `nodeFrom`.
      nodeSelector: { kubernetes.io/hostname: worker-1 }
      containers:
        - name: postgres
          image: example/databases:1
          imagePullPolicy: Never
          env: [{ name: PGDATA, value: /data/postgres }]
          envFrom: [{ configMapRef: { name: postgres, optional: true } }]
          command:
            - sh
            - -ec
            - |
              # PostgreSQL refuses to run as root, which is the only user if you have no
              # subordinate IDs. fakeroot's library makes it see the user nobody instead.
              export FAKEROOTKEY=$(faked-sysv | cut -d : -f 1) FAKEROOTUID=65534 FAKEROOTEUID=65534 FAKEROOTDONTTRYCHOWN=1
              export LD_PRELOAD=$(echo /usr/lib/*/libfakeroot/libfakeroot-sysv.so)
              mkdir -p $PGDATA
              /bin/chown 65534 $PGDATA # The shell's own chown ignores LD_PRELOAD.
              [ -e $PGDATA/PG_VERSION ] || initdb --username postgres --auth trust
              echo 'host all all all trust' >/tmp/hba.conf
              exec postgres -h '*' -k /tmp -c hba_file=/tmp/hba.conf $OPTIONS
          readinessProbe: { tcpSocket: { port: 5432 }, periodSeconds: 1 }
          volumeMounts: [{ name: data, mountPath: /data }]
  volumeClaimTemplates:
    - metadata: { name: data }
      spec: { storageClassName: faulty, accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } }
