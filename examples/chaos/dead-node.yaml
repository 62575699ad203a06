question: A node loses its power. How long until its pod runs elsewhere?
answer: >-
  Almost six minutes. For 50 s the node and its pod still count as Ready. Then the
  pod tolerates the silent node for five minutes more. And the old pod stays
  Terminating until its node is back to say that it has ended.
cluster: { nodes: 3 }
manifests: manifests/web.yaml
steps:
  - fault: { action: kill, targets: [worker-2], power: true, stayDown: true }
  - clock: 25s
  - name: 25 s later the node is still Ready
    expect: { get: node/worker-2, condition: Ready }
  - clock: 30s
  - wait: { get: node/worker-2, condition: Ready=Unknown }
  - wait: { get: pods, selector: app=web, condition: Ready, count: 2 }
  - clock: 3m
  - name: three minutes later there is still no new pod
    expect: { get: pods, selector: app=web, count: 3 }
  - clock: 2m
  - name: the new pod is ready
    wait: { get: pods, selector: app=web, condition: Ready, count: 3 }
  - name: the old pod is still there
    expect: { get: pods, selector: app=web, where: { spec.nodeName: worker-2 }, count: 1 }
    for: 2s
eventually:
  - { get: pods, selector: app=web, count: 3 }
