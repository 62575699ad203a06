# A pod that names its node is created without end
#
# A Deployment set `nodeName`, and asked for more CPU than that node had. Its pods bypassed the scheduler, so
# the kubelet rejected each one. The ReplicaSet replaced every failed pod at once, and they piled up in the
# API.
#
# Reported by Ottovsky in https://github.com/kubernetes/kubernetes/issues/89007
# Left out: the size of the pile. This run stops at 50 pods, which take 5 s.
#
#   kabuki chaos run examples/incidents/out-of-cpu-storm.yaml --sim
#   kabuki playground '#incident=out-of-cpu-storm'
question: A Deployment names a node that is too small for its pod. What happens?
answer: The kubelet fails each pod as OutOfcpu, and the ReplicaSet creates the next one, without end.
cluster: { nodes: 1, stores: 1 }
steps:
  - apply:
      - apiVersion: apps/v1
        kind: Deployment
        metadata: { name: big }
        spec:
          replicas: 1
          selector: { matchLabels: { app: big } }
          template:
            metadata: { labels: { app: big } }
            spec:
              nodeName: worker-1
              containers: [{ name: main, image: nginx, resources: { requests: { cpu: 1000 } } }]
  - name: "symptom: one replica has become 50 failed pods"
    wait: { get: pods, where: { status.reason: OutOfcpu }, atLeast: 50 }
  - patch: deployment/big
    with: { spec: { replicas: 0 } }
  - wait: 1s
  - why: pod/big-*
    contains: [kubelet rejected, enough resource, had 0 pods and wanted 1]
