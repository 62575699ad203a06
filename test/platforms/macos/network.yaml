# The objects for fixture-network-checks.ts.
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: { name: far }
spec:
  defaultBackend: { service: { name: far, port: { number: 80 } } }
---
apiVersion: v1
kind: Service
metadata: { name: far }
spec:
  selector: { app: far }
  type: LoadBalancer
  ports:
    - { name: http, port: 80, targetPort: 8080, nodePort: 30080 }
    - { name: udp, port: 81, targetPort: 8081, nodePort: 30080, protocol: UDP }
---
apiVersion: v1
kind: Service
metadata: { name: local }
spec:
  selector: { app: far }
  type: NodePort
  internalTrafficPolicy: Local
  externalTrafficPolicy: Local
  ports: [{ port: 80, targetPort: 8080, nodePort: 30081 }]
---
apiVersion: v1
kind: Service
metadata: { name: sticky }
spec:
  selector: { tier: web }
  sessionAffinity: ClientIP
  ports: [{ port: 80, targetPort: 8080 }]
---
apiVersion: v1
kind: Service
metadata: { name: module }
spec:
  selector: { app: module }
  type: NodePort
  ports: [{ port: 80, targetPort: 8080, nodePort: 30082 }]
---
apiVersion: v1
kind: Service
metadata: { name: program }
spec:
  selector: { app: program }
  ports: [{ port: 80, targetPort: 8080 }]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: protected }
spec:
  podSelector: { matchLabels: { protected: "true" } }
  ingress: [{ from: [{ podSelector: { matchLabels: { app: client } } }] }]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: isolated }
spec:
  podSelector: { matchLabels: { isolated: "true" } }
  policyTypes: [Egress]
---
apiVersion: v1
kind: Pod
metadata: { name: client, labels: { app: client } }
spec:
  nodeName: worker-1
  containers:
    - name: main
      image: busybox
      command: [sleep, "3600"]
---
apiVersion: v1
kind: Pod
metadata: { name: neighbour, labels: { app: neighbour } }
spec:
  nodeName: worker-2
  containers:
    - name: main
      image: busybox
      command: [sleep, "3600"]
---
apiVersion: v1
kind: Pod
metadata: { name: near, labels: { app: near, tier: web } }
spec:
  nodeName: worker-1
  containers:
    - name: main
      image: registry.k8s.io/e2e-test-images/agnhost:2.53
      args: [netexec]
---
apiVersion: v1
kind: Pod
metadata: { name: far, labels: { app: far, tier: web } }
spec:
  nodeName: worker-2
  containers:
    - name: main
      image: registry.k8s.io/e2e-test-images/agnhost:2.53
      args: [netexec]
      ports: [{ containerPort: 8080, hostPort: 9090 }]
---
apiVersion: v1
kind: Pod
metadata: { name: module, labels: { app: module } }
spec:
  nodeName: worker-1
  containers:
    - name: main
      image: module
      readinessProbe: { httpGet: { port: 8080, path: "/?probe" }, timeoutSeconds: 10 }
---
apiVersion: v1
kind: Pod
metadata: { name: program, labels: { app: program } }
spec:
  nodeName: worker-1
  containers:
    - name: main
      image: program:1
      ports: [{ containerPort: 8080 }]
      env: [{ name: FAR, value: "http://far" }]
