# A restarted kubelet runs a pod that was deleted
#
# A kubelet's first list of pods accepts any state of an API server's cache. If that server is cut off from the
# store, the list can hold a StatefulSet's pod that has long moved to another node. The kubelet starts it, and
# two pods run under one name, which a StatefulSet promises never to allow.
#
# Reported by smarterclayton in https://github.com/kubernetes/kubernetes/issues/59848
# Left out: the rolling update and the load balancer. Here a taint moves the pod, its old node reboots, and the
# healthy API server is down for that moment. The pod needs no token, which a deleted pod would not get. The
# store has one member, so that the partition stalls no request of the healthy API server.
#
#   kabuki chaos run examples/incidents/kubelet-gets-old-list.yaml --sim
#   kabuki playground '#incident=kubelet-gets-old-list'
question: A pod moves, and its old node then asks an API server that is cut off. Does the pod run only once?
answer: No. That server's cache still has the old pod, so worker-1 starts db-0 again while it runs on worker-2.
cluster: { nodes: 2, stores: 1, apiservers: 2 }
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
          automountServiceAccountToken: false
          tolerations: [{ key: maintenance, operator: Exists, effect: NoExecute, tolerationSeconds: 5 }]
          affinity:
            nodeAffinity:
              preferredDuringSchedulingIgnoredDuringExecution:
                - weight: 100
                  preference: { matchExpressions: [{ key: kubernetes.io/hostname, operator: In, values: [worker-1] }] }
          containers: [{ name: main, image: nginx }]
steps:
  - expect: { get: pod/db-0, where: { spec.nodeName: worker-1 } }
  - name: taint worker-1 for maintenance, which evicts the pod 5 s later
    patch: node/worker-1
    with: { spec: { unschedulable: true, taints: [{ key: maintenance, effect: NoExecute }] } }
  - fault: { action: partition, targets: [control-1, control-0] }
  - name: wait until db-0 is ready on worker-2
    wait: { get: pod/db-0, where: { spec.nodeName: worker-2 }, condition: Ready }
  - fault: { action: kill, targets: [control-0/apiserver], for: 3s }
  - fault: { action: kill, targets: [worker-1], power: true }
  - wait: 8s
  - why: pod/db-0
    contains: [partitioned control-1, control-1/apiserver had listed it from a stale cache]
    name: "symptom: worker-1 has taken the deleted db-0 from a stale list, while the new one runs on worker-2"
  - wait: 7s
  - fault: { action: heal, targets: [control-1] }
  # The Event about the second start went to the server that was cut off, and is lost.
  - name: worker-1 was running the deleted pod, and stops it a second time
    wait: { get: events, where: { reason: Killing, source.host: worker-1 }, count: 2 }
