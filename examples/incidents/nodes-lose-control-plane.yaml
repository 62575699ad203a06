# Healthy pods leave every Service when all nodes lose the control plane
#
# A misconfigured load balancer kept all kubelets from the API server. The node controller evicts nothing when
# every node is silent, but it still marks their pods as not ready. So every Service lost its endpoints, and
# users got errors from containers that were running.
#
# Reported by chaudyg in https://github.com/kubernetes/kubernetes/issues/77864
# Left out: the load balancer. The links between the nodes and the control plane drop packets instead.
#
#   kabuki chaos run examples/incidents/nodes-lose-control-plane.yaml --sim
#   kabuki playground '#incident=nodes-lose-control-plane'
question: All nodes lose the control plane, but their containers run. Do users notice?
answer: Yes. After 50 s, all pods are marked as not ready, and the Ingress has no backend left.
cluster: { nodes: 2, stores: 1 }
manifests:
  - apiVersion: apps/v1
    kind: Deployment
    metadata: { name: web }
    spec:
      replicas: 2
      selector: { matchLabels: { app: web } }
      template:
        metadata: { labels: { app: web } }
        spec:
          containers: [{ name: main, image: nginx }]
  - apiVersion: v1
    kind: Service
    metadata: { name: web }
    spec: { selector: { app: web }, ports: [{ port: 80 }] }
  - apiVersion: networking.k8s.io/v1
    kind: Ingress
    metadata: { name: web }
    spec: { defaultBackend: { service: { name: web, port: { number: 80 } } } }
probes:
  - { call: service/web, via: ingress, every: 500ms, longestOutage: { atLeast: 9s } }
steps:
  - fault: { action: partition, targets: ["worker-*", control-0] }
  - wait: { get: pods, condition: Ready=False }
    within: 2m
  - wait: 2s
  - name: "symptom: the Service has no ready address"
    expect: { get: endpoints/web, where: { "subsets[0].addresses": null } }
    for: 10s
  - why: service/web
    contains: [partitioned, Lease was]
