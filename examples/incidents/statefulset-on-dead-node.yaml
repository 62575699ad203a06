# A StatefulSet's pod never leaves a dead node
#
# A node was shut down for good. The pods of Deployments moved after five minutes, but the pod of a
# StatefulSet was never replaced. Only its kubelet can confirm that it has stopped, and Kubernetes does not
# risk two pods with one name.
#
# Reported by at1984z in https://github.com/kubernetes/kubernetes/issues/54368
# Left out: the pod's volume, and the Deployments beside it.
#
#   kabuki chaos run examples/incidents/statefulset-on-dead-node.yaml --sim
#   kabuki playground '#incident=statefulset-on-dead-node'
question: A node dies for good. Does its StatefulSet's pod move?
answer: No. The pod is deleted after five minutes, but stays Terminating, because its dead kubelet cannot confirm that.
cluster: { nodes: 2, stores: 1 }
manifests:
  - apiVersion: apps/v1
    kind: StatefulSet
    metadata: { name: db }
    spec:
      replicas: 1
      selector: { matchLabels: { app: db } }
      template:
        metadata: { labels: { app: db } }
        spec:
          affinity:
            nodeAffinity:
              preferredDuringSchedulingIgnoredDuringExecution:
                - weight: 100
                  preference: { matchExpressions: [{ key: kubernetes.io/hostname, operator: In, values: [worker-1] }] }
          containers: [{ name: main, image: nginx }]
steps:
  - expect: { get: pod/db-0, where: { spec.nodeName: worker-1 } }
  - fault: { action: kill, targets: [worker-1], power: true, stayDown: true }
  - wait: { get: node/worker-1, condition: Ready=Unknown }
    within: 2m
  - wait: 10s
  - clock: 5m
  - name: wait until db-0 is Terminating
    wait: { get: pod/db-0, unless: { metadata.deletionTimestamp: null } }
  - name: "symptom: the pod is still on the dead node a minute after its deletion"
    expect: { get: pod/db-0, where: { spec.nodeName: worker-1 } }
    for: 1m
  - why: pod/db-0
    contains: [cut the power of worker-1, stays Terminating until worker-1's kubelet confirms]
