# Liveness probes restart the pods that survive a lost node
#
# A busy server answered its liveness probe from the same queue as its calls, so the probe timed out, and the kubelet
# restarted a container that was still serving. Each restart leaves more calls to the other pods. Here, three pods can
# serve 600 calls a second and get 480, until one of them is lost with its node.
#
# Reported by dalavayi in https://github.com/kubernetes/kubernetes/issues/110083, and with the fix by adriangb in
# https://github.com/pydantic/logfire-helm-chart/pull/245
# Left out: their applications. Neither report names a lost node: it is one well-known way to begin such an overload.
#
#   kabuki chaos run examples/incidents/liveness-cascade.yaml --sim
#   kabuki playground '#incident=liveness-cascade'
question: One of three nodes is lost, and the other pods get more calls than they can serve. What happens?
answer: Their liveness probes time out, and the kubelets restart them until none is left to serve.
cluster: { nodes: 3, stores: 1 }
manifests:
  - apiVersion: apps/v1
    kind: Deployment
    metadata: { name: web }
    spec:
      replicas: 3
      selector: { matchLabels: { app: web } }
      template:
        metadata: { labels: { app: web } }
        spec:
          containers:
            - name: web
              image: nginx
              resources: { limits: { cpu: 200m } } # A call takes 1 ms, so this serves 200 a second.
              livenessProbe: { httpGet: { port: 80 } }
  - { apiVersion: v1, kind: Service, metadata: { name: web }, spec: { selector: { app: web }, ports: [{ port: 80 }] } }
steps:
  - fault: { action: flood, targets: [service/web], rate: 480 }
  - wait: 10s
  - fault: { action: kill, targets: [worker-2], power: true, stayDown: true }
  - name: "symptom: no pod is ready"
    wait: { get: pods, condition: Ready, count: 0 }
    within: 5m
  - why: service/web
    contains: [cut the power of worker-2, liveness probe had timed out, calls a second and can serve 200]
