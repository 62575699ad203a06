# Three replicas behind a Service, one on each node.
apiVersion: apps/v1
kind: Deployment
metadata: { name: python-app }
spec:
  replicas: 3
  selector: { matchLabels: { app: python-app } }
  template:
    metadata: { labels: { app: python-app } }
    spec:
      containers:
        - name: app
          image: python-app:1
          ports: [{ containerPort: 8080 }]
          readinessProbe: { httpGet: { port: 8080 }, periodSeconds: 1 }
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: { matchLabels: { app: python-app } }
---
apiVersion: v1
kind: Service
metadata: { name: python-app }
spec: { selector: { app: python-app }, ports: [{ port: 80, targetPort: 8080 }] }
