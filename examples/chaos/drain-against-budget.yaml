question: A PodDisruptionBudget requires all three pods. Does a drain start a fourth, so that it can evict one?
answer: >-
  No. The drain's eviction is rejected, and it keeps retrying. Kubernetes does not add a
  pod to make room. The drain finishes as soon as you scale up the Deployment.
cluster: { nodes: 3 }
manifests:
  - manifests/web.yaml
  - apiVersion: policy/v1
    kind: PodDisruptionBudget
    metadata: { name: web }
    spec: { minAvailable: 3, selector: { matchLabels: { app: web } } }
always:
  - { get: pods, selector: app=web, condition: Ready, atLeast: 3 }
steps:
  - together:
      - drain: worker-1
      - steps:
          - name: the pod stays on the node
            expect: { get: pods, selector: app=web, where: { spec.nodeName: worker-1 }, count: 1 }
            for: 10s
          - name: no fourth pod was created
            expect: { get: pods, selector: app=web, count: 3 }
          - patch: deployment/web
            with: { spec: { replicas: 4 } }
