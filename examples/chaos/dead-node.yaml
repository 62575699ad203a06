question: A node loses power. How long does it take until its pod runs elsewhere?
answer: >-
  Almost six minutes. The node and its pod still count as Ready for about 50 s, and a third
  of the calls fail during that time. The pod then tolerates the unreachable node for another
  five minutes. The old pod stays Terminating until its node returns and confirms
  that it has stopped.
cluster: { nodes: 3 }
manifests: manifests/web.yaml
probes:
  - call: service/web
    answered: { atMost: 99% }
steps:
  - fault: { action: kill, targets: [worker-2], power: true, stayDown: true }
  - wait: 5s
  - clock: 20s
  - name: 25 s later the node is still Ready
    expect: { get: node/worker-2, condition: Ready }
  - clock: 20s
  - wait: { get: node/worker-2, condition: Ready=Unknown }
  - wait: { get: pods, selector: app=web, condition: Ready, count: 2 }
  - name: the calls succeed again
    wait: { calls: 60 }
  - clock: 3m
  - name: three minutes later there is still no new pod
    expect: { get: pods, selector: app=web, count: 3 }
  - clock: 1m50s
  - name: the new pod is ready
    wait: { get: pods, selector: app=web, condition: Ready, count: 3 }
  - name: the old pod still exists
    expect: { get: pods, selector: app=web, where: { spec.nodeName: worker-2 }, count: 1 }
    for: 2s
eventually:
  - { get: pods, selector: app=web, count: 3 }
