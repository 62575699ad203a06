# A kubelet keeps a pod that a restore has forgotten
#
# Someone restored etcd from a backup and restarted the control plane, but not the kubelets. A restore sends no watch
# event, so a kubelet kept running a pod that the API no longer had. The scheduler saw free room on that node, and the
# kubelet failed the pods that it sent there.
#
# Reported by tdihp in https://github.com/kubernetes/kubernetes/issues/131115
# Left out: etcdutl and the static pods of the control plane. The step `store` replaces the members' data.
#
#   kabuki chaos run examples/incidents/forgotten-pod.yaml --sim
#   kabuki playground '#incident=forgotten-pod'
question: The store is restored from a backup that lacks a running pod. Is the pod's room free again?
answer: No. The kubelet never hears of the restore, so it keeps the pod and fails the next one as OutOfcpu.
cluster: { nodes: 1, stores: 1 }
steps:
  - store: { save: nightly }
  - apply:
      - apiVersion: v1
        kind: Pod
        metadata: { name: forgotten }
        spec: { containers: [{ name: main, image: nginx, resources: { requests: { cpu: 5 } } }] }
  - wait: { get: pod/forgotten, condition: Ready }
  - store: { restore: nightly }
  - fault: { action: kill, targets: [control-0/apiserver] }
  - fault: { action: kill, targets: [control-0/controller-manager] }
  - fault: { action: kill, targets: [control-0/scheduler] }
  - name: wait until the store has passed the lost revisions, so that the kubelet's watch works again
    wait: 30s
  - name: the API has no pod
    expect: { get: pods, count: 0 }
  - apply:
      - apiVersion: v1
        kind: Pod
        metadata: { name: next }
        spec: { containers: [{ name: main, image: nginx, resources: { requests: { cpu: 5 } } }] }
  - name: "symptom: the kubelet rejects a pod on a node that looks empty"
    wait: { get: pod/next, where: { status.reason: OutOfcpu } }
  - why: pod/next
    contains: [restored the store, removed pod forgotten from the store, No watch reports that, in use by pod forgotten]
