# A webhook that hangs stops the control plane
#
# A policy engine's admission webhook covered every resource in every namespace, and stopped responding. The
# control plane's own writes then timed out too, and the cluster only recovered when someone deleted the
# webhook's configuration.
#
# Reported by Jetstack in https://blog.jetstack.io/blog/gke-webhook-outage/
# Left out: GKE's upgrade and its repair of nodes. There, the blocked write kept an API server from starting,
# which today's release no longer waits for. Here it is the renewal of a Lease, and the webhook times out
# after 3 s.
#
#   kabuki chaos run examples/incidents/dead-webhook.yaml --sim
#   kabuki playground '#incident=dead-webhook'
question: A webhook for all resources hangs. Does the control plane keep working?
answer: No. The components' writes wait for the webhook too, so they cannot renew their Leases, and nothing leads.
cluster: { nodes: 2, stores: 1 }
manifests:
  - apiVersion: apps/v1
    kind: Deployment
    metadata: { name: policy }
    spec:
      replicas: 1
      selector: { matchLabels: { app: policy } }
      template:
        metadata: { labels: { app: policy } }
        spec:
          containers: [{ name: main, image: nginx, ports: [{ containerPort: 443 }] }]
  - apiVersion: v1
    kind: Service
    metadata: { name: policy }
    spec: { selector: { app: policy }, ports: [{ port: 443 }] }
steps:
  - apply:
      - apiVersion: admissionregistration.k8s.io/v1
        kind: ValidatingWebhookConfiguration
        metadata: { name: policy }
        webhooks:
          - name: policy.example.com
            admissionReviewVersions: [v1]
            sideEffects: None
            timeoutSeconds: 3
            clientConfig: { service: { name: policy, namespace: default } }
            rules:
              - { operations: [CREATE, UPDATE], apiGroups: ["*"], apiVersions: ["*"], resources: ["*"] }
  - wait: 2s
  - fault: { action: pause, targets: [pod/app=policy] }
  - name: wait until the controller manager loses its Lease
    wait: { parts: controller-manager, where: { leads: true }, count: 0 }
  - name: "symptom: no controller manager leads"
    expect: { parts: controller-manager, where: { leads: true }, count: 0 }
    for: 20s
  - why: controller-manager
    contains: [You paused pod, could not call the webhook policy.example.com, gave up Lease]
