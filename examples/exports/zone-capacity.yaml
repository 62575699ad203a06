question: Zone a is lost for good. How many nodes does the pool need for web to return in full?
cluster:
  from: prod.yaml
  pools: { general: { nodes: 6 } }
vary:
  cluster.pools.general.nodes: [6, 7, 8, 9, 12]
steps:
  - wait: { settled: true }
  - fault: { action: kill, targets: [zone/a], power: true, stayDown: true }
  - wait: { settled: true }
  - count: { get: pods, selector: app=web, condition: Ready }
    measure: ready pods of web
