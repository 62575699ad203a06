question: A node's clock is an hour behind, so its Lease looks long expired. Is the node given up?
answer: >-
  No. Nobody compares the time in a Lease with their own: the controller only
  notes when it last saw that time change. A clock that is right but runs slow
  does lose the node, because its heartbeats come too seldom.
cluster: { nodes: 2, nodeGrace: 8s }
steps:
  - fault: { action: skew, targets: [worker-1], by: -1h }
  - fault: { action: drift, targets: [worker-2], rate: 0.1 }
  - together:
      - name: the node that is an hour behind stays Ready
        expect: { get: node/worker-1, condition: Ready }
        for: 20s
      - name: the node whose clock runs slow is given up
        wait: { get: node/worker-2, condition: Ready=Unknown }
eventually:
  - { get: nodes, condition: Ready }
