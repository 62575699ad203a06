# The twin of forgotten-pod.yaml. The restore raises the revision and marks the earlier ones as compacted, as etcd's
# documentation recommends for Kubernetes. Every watch then expires, and its client lists again.
question: The same restore bumps the revision. Is the pod's room free again?
answer: Yes. The kubelet's watch expires, its new list lacks the pod, and it stops that pod.
cluster: { nodes: 1, stores: 1 }
steps:
  - store: { save: nightly }
  - apply:
      - apiVersion: v1
        kind: Pod
        metadata: { name: forgotten }
        spec: { containers: [{ name: main, image: nginx, resources: { requests: { cpu: 5 } } }] }
  - wait: { get: pod/forgotten, condition: Ready }
  - store: { restore: nightly, bumpRevision: 1000000000, markCompacted: true }
  - fault: { action: kill, targets: [control-0/apiserver] }
  - fault: { action: kill, targets: [control-0/controller-manager] }
  - fault: { action: kill, targets: [control-0/scheduler] }
  - wait: 30s
  - name: the API has no pod
    expect: { get: pods, count: 0 }
  - apply:
      - apiVersion: v1
        kind: Pod
        metadata: { name: next }
        spec: { containers: [{ name: main, image: nginx, resources: { requests: { cpu: 5 } } }] }
  - name: "outcome: the next pod runs"
    wait: { get: pod/next, condition: Ready }
