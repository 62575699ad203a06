question: A paused leader resumes beside its successor. How many pods do the two create for 20 replicas?
cluster: { nodes: 1, controllerManagers: 2 }
manifests:
  - apiVersion: apps/v1
    kind: Deployment
    metadata: { name: twice }
    spec:
      replicas: 1
      selector: { matchLabels: { app: twice } }
      template:
        metadata: { labels: { app: twice } }
        spec:
          containers: [{ name: main, image: nginx }]
steps:
  - { wait: 2s, jitter: 2s } # The leader renews its Lease every 2 s.
  - fault: { action: pause, targets: [controller-manager:leader], id: pause }
  - name: the other replica takes over
    wait: { parts: controller-manager, where: { leads: true }, count: 1 }
  - wait: 2s
  - fault: { action: heal, targets: [pause] }
  - count: { parts: controller-manager, where: { leads: true } }
    measure: leaders
  - patch: deployment/twice
    with: { spec: { replicas: 20 } }
  - wait: 100ms
  - count: { get: pods }
    measure: pods
  - name: there are more pods than the 20 replicas
    expect: { get: pods, atLeast: 21 }
