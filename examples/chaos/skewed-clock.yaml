question: A node's clock is an hour behind, so its Lease looks expired. Is the node marked unreachable?
answer: >-
  No. The controller never compares the Lease's timestamp with its own clock. It only
  records when it last saw the timestamp change. A clock that runs too slowly does make
  the node unreachable, because its heartbeats become too infrequent.
cluster: { nodes: 2, nodeGrace: 8s }
steps:
  - fault: { action: skew, targets: [worker-1], by: -1h }
  - fault: { action: drift, targets: [worker-2], rate: 0.1 }
  - together:
      - name: the node that is an hour behind stays Ready
        expect: { get: node/worker-1, condition: Ready }
        for: 20s
      - name: the node with the slow clock is marked unreachable
        wait: { get: node/worker-2, condition: Ready=Unknown }
eventually:
  - { get: nodes, condition: Ready }
