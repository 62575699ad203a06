question: The Deployment controller dies in the middle of a rollout. Is the rollout lost?
answer: >-
  No. The rollout stalls with both versions serving. The Deployment's status does not show
  the stall, because the dead controller writes that status. The restarted controller
  reads the current state from the ReplicaSets and finishes the rollout.
cluster: { nodes: 3 }
manifests: manifests/web.yaml
probes:
  - call: service/web
always:
  - name: three pods are ready
    get: pods
    selector: app=web
    condition: Ready
    atLeast: 3
steps:
  - patch: deployment/web
    with:
      spec:
        minReadySeconds: 5
        template: { spec: { containers: [{ name: web, image: "nginx:1.28" }] } }
  - name: the first new pod is ready
    wait:
      &new {
        get: pods,
        selector: app=web,
        condition: Ready,
        where: { "spec.containers[0].image": "nginx:1.28" },
        count: 1,
      }
  - fault: { action: kill, targets: [deployment-controller], for: 12s }
  - together:
      - name: no second new pod becomes ready
        expect: *new
        for: 8s
      - name: the Deployment still reports Progressing
        expect: { get: deployment/web, condition: Progressing }
        for: 8s
  - wait: { get: deployment/web, healthy: true }
eventually:
  - { get: pods, selector: app=web, where: { "spec.containers[0].image": "nginx:1.28" } }
