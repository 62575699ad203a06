question: A budget wants all three pods. Does a drain start a fourth, so that one may go?
answer: >-
  No. A drain only asks to evict, is refused, and asks again, for ever. Nothing in
  Kubernetes makes room for it. It ends as soon as somebody scales the Deployment up.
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
          - name: no fourth pod was made
            expect: { get: pods, selector: app=web, count: 3 }
          - patch: deployment/web
            with: { spec: { replicas: 4 } }
