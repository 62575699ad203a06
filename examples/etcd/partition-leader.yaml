# Run these commands in this directory, with kubectl on the PATH:
#
#   sh image.sh | npx --no-install kabuki image load
#   npx --no-install kabuki up --runtime runc --nodes 4 --detach
#   npx --no-install kabuki chaos run partition-leader.yaml
#   npx --no-install kabuki down
question: The leader of a real etcd is partitioned. What happens to clients with and without a timeout?
answer: >-
  The other two members elect a leader, but the Service keeps sending some connections to
  the old one. Those get neither a response nor an error. The client with a timeout gives
  up, tries again and goes on. The client without one hangs, although etcd is available.
manifests: [etcd.yaml, clients.yaml]
always:
  - { name: the client with a timeout keeps writing, get: pod/with-timeout, condition: Ready }
steps:
  - name: make the member on worker-1 the leader
    run: |
      pod=$(kubectl get pods -l app=etcd --field-selector spec.nodeName=worker-1 -o name)
      kubectl exec "$pod" -- sh -ec '
        members=etcd-0.etcd-peers:2379,etcd-1.etcd-peers:2379,etcd-2.etcd-peers:2379
        etcdctl --endpoints $members move-leader $(etcdctl endpoint status | cut -d , -f 2)
        etcdctl endpoint status | cut -d , -f 5 | grep true'
  - fault: { action: partition, targets: [worker-1] }
  - name: the client without a timeout stops writing
    wait: { get: pod/without-timeout, condition: Ready=False }
    within: 40s
  - name: it keeps hanging
    expect: { get: pod/without-timeout, condition: Ready=False }
    for: 10s
eventually:
  - { name: both clients write again, get: pods, selector: app=etcd-client, condition: Ready, within: 90s }
