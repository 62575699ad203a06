# Three replicas behind a Service, one on each node.
apiVersion: apps/v1
kind: Deployment
metadata: { name: node-app }
spec:
  replicas: 3
  selector: { matchLabels: { app: node-app } }
  template:
    metadata: { labels: { app: node-app } }
    spec:
      containers:
        - name: app
          image: node-app:1
          ports: [{ containerPort: 8080 }]
          readinessProbe: { httpGet: { port: 8080 }, periodSeconds: 1 }
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: { matchLabels: { app: node-app } }
---
apiVersion: v1
kind: Service
metadata: { name: node-app }
spec: { selector: { app: node-app }, ports: [{ port: 80, targetPort: 8080 }] }
