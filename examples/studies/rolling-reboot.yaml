question: Three control plane machines reboot in turn, and each is off for 30 s. What do clients notice?
cluster: { nodes: 2, stores: 3, apiservers: 3, controllerManagers: 3, schedulers: 3 }
vary:
  steps[reboots]:
    - name: shutdown, when healthy
      steps:
        - &shutdown0 { fault: { action: shutdown, targets: [control-0], for: 30s } }
        - &healthy
          steps:
            - wait: 30s
            - wait: { parts: apiserver, where: { state: running }, count: 3 }
            - wait: { parts: store, where: { standing: follower }, count: 2 }
            - wait: 10s # The API server fills its caches.
        - &shutdown1 { fault: { action: shutdown, targets: [control-1], for: 30s } }
        - *healthy
        - &shutdown2 { fault: { action: shutdown, targets: [control-2], for: 30s } }
        - *healthy
    - name: power loss, when healthy
      steps:
        - &power0 { fault: { action: kill, targets: [control-0], power: true, for: 30s } }
        - *healthy
        - &power1 { fault: { action: kill, targets: [control-1], power: true, for: 30s } }
        - *healthy
        - &power2 { fault: { action: kill, targets: [control-2], power: true, for: 30s } }
        - *healthy
    - name: shutdown, every 20 s
      steps: [*shutdown0, { wait: 20s }, *shutdown1, { wait: 20s }, *shutdown2, *healthy]
    - name: power loss, every 20 s
      steps: [*power0, { wait: 20s }, *power1, { wait: 20s }, *power2, *healthy]
manifests:
  - apiVersion: apps/v1
    kind: Deployment
    metadata: { name: web }
    spec:
      replicas: 2
      selector: { matchLabels: { app: web } }
      template:
        metadata: { labels: { app: web } }
        spec: { containers: [{ name: web, image: nginx }] }
  - apiVersion: v1
    kind: Service
    metadata: { name: web }
    spec: { selector: { app: web }, ports: [{ port: 80 }] }
probes:
  - { name: read, call: api/read, every: 500ms, timeout: 10s }
  - { name: write, call: api/write, every: 500ms, timeout: 10s }
  - { name: quick read, call: api/read, every: 500ms, timeout: 1s }
  - { name: quick write, call: api/write, every: 500ms, timeout: 1s }
  - { call: service/web, every: 500ms }
steps:
  - { name: start, wait: 2s, jitter: 2s }
  - { name: reboots, wait: 0 } # Each variant replaces this step.
  - wait: { calls: 10 }
  - { count: { failedCalls: read }, since: start, measure: failed reads }
  - { count: { failedCalls: write }, since: start, measure: failed writes }
  - { count: { failedCalls: quick read }, since: start, measure: reads not done in 1 s }
  - { count: { failedCalls: quick write }, since: start, measure: writes not done in 1 s }
  - { count: { longestOutage: quick write }, measure: longest outage of writes }
  - { count: { leaderChanges: store }, since: start, measure: new store leaders }
  - { count: { leaderChanges: controller-manager }, since: start, measure: new controller managers }
  - { count: { failedCalls: service/web }, since: start, measure: failed Service calls }
