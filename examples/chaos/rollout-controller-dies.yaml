question: The deployment controller dies in the middle of a rollout. Is the rollout lost?
answer: >-
  No. It stands still with both versions serving, and the Deployment's status does
  not say so, since its writer is dead. The next controller remembers nothing,
  reads where things stand from the ReplicaSets, and finishes.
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
    wait: &new { get: pods, selector: app=web, condition: Ready, where: { "spec.containers[0].image": "nginx:1.28" }, count: 1 }
  - fault: { action: kill, targets: [deployment-controller], for: 12s }
  - together:
      - name: no second one comes
        expect: *new
        for: 8s
      - name: the Deployment says that it is progressing
        expect: { get: deployment/web, condition: Progressing }
        for: 8s
  - wait: { get: deployment/web, healthy: true }
eventually:
  - { get: pods, selector: app=web, where: { "spec.containers[0].image": "nginx:1.28" } }
