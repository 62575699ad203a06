question: A node's clock is wrong by an hour. Is the node marked unreachable?
answer: >-
  Not if the clock is ahead. The controller never compares the Lease's timestamp with its
  own clock. It only records when it last saw the timestamp advance. A clock that steps
  back makes the node unreachable for a while, because its timestamps are no longer later
  than the last one. So does a clock that runs too slowly, because its heartbeats become
  too infrequent.
cluster: { nodes: 3 }
steps:
  - fault: { action: skew, targets: [worker-1], by: 1h }
  - fault: { action: drift, targets: [worker-2], rate: 0.1 }
  - fault: { action: skew, targets: [worker-3], by: -1h }
  - clock: 40s
  - together:
      - name: the node that is an hour ahead stays Ready
        expect: { get: node/worker-1, condition: Ready }
        for: 25s
      - name: the node with the slow clock is marked unreachable
        wait: { get: node/worker-2, condition: Ready=Unknown }
      - name: the node whose clock stepped back is marked unreachable
        wait: { get: node/worker-3, condition: Ready=Unknown }
eventually:
  - { get: nodes, condition: Ready }
