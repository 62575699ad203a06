# A web shop with two pods behind a Service, used by the Node, Python and Java tests.
apiVersion: v1
kind: ConfigMap
metadata: { name: shop }
data: { index.html: "open, with tea and biscuits" }
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: shop }
spec:
  replicas: 2
  selector: { matchLabels: { app: shop } }
  template:
    metadata: { labels: { app: shop } }
    spec:
      containers:
        - name: shop
          image: nginx
          readinessProbe: { httpGet: { port: 80 }, periodSeconds: 1 }
          volumeMounts: [{ name: pages, mountPath: /usr/share/nginx/html }]
      volumes: [{ name: pages, configMap: { name: shop } }]
---
apiVersion: v1
kind: Service
metadata: { name: shop }
spec: { type: NodePort, selector: { app: shop }, ports: [{ port: 80 }] }
