# The twin of kubelet-gets-old-list.yaml. Kubernetes 1.35 turns on the feature gate WatchListClient, with which a
# kubelet's first list is of the latest state. Upstream falls back to the old kind of list if that fails, as it
# does with etcd 3.4.23.
question: The same happens on Kubernetes 1.35. Does the pod run only once?
answer: Yes. The server that is cut off cannot serve the latest state, so the kubelet starts nothing until it has that.
cluster: { nodes: 2, stores: 1, apiservers: 2, kubernetesVersion: "1.35" }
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
  - wait: 15s
  - fault: { action: heal, targets: [control-1] }
  - wait: 5s
  - name: "outcome: worker-1 does not have to stop the pod a second time"
    expect: { get: events, where: { reason: Killing, source.host: worker-1 }, count: 1 }
    for: 1m
