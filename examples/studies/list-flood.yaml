question: How many lists a second cost the leaders their Leases?
cluster: { nodes: 0, stores: 1, cpus: 1 }
vary:
  steps[flood].fault.rate: [10, 20, 40, 80, 160]
  # Without this FlowSchema, a service account would be in workload-low too.
  flowschema/offender.spec.priorityLevelConfiguration.name: [workload-low, catch-all, exempt]
manifests:
  - apiVersion: flowcontrol.apiserver.k8s.io/v1
    kind: FlowSchema
    metadata: { name: offender }
    spec:
      matchingPrecedence: 1000
      priorityLevelConfiguration: { name: workload-low }
      rules:
        - subjects: [{ kind: ServiceAccount, serviceAccount: { namespace: default, name: flood } }]
          resourceRules: [{ verbs: [list], apiGroups: [""], resources: [pods], clusterScope: true }]
always:
  - { name: the scheduler leads, parts: scheduler, where: { leads: true }, count: 1 }
  - { name: the controller manager leads, parts: controller-manager, where: { leads: true }, count: 1 }
steps:
  - name: create 1,000 pods, which no scheduler places
    apply:
      apiVersion: apps/v1
      kind: ReplicaSet
      metadata: { name: load }
      spec:
        replicas: 1000
        selector: { matchLabels: { app: load } }
        template:
          metadata: { labels: { app: load } }
          spec: { schedulerName: none, containers: [{ name: main, image: nginx }] }
  - { wait: 190s, jitter: 10s } # Flow control counts the pods only every one to two minutes.
  - name: flood
    fault: { action: flood, id: lists, targets: [apiserver], request: list pods, rate: 10, for: 45s }
  - wait: 45s
  - count: { flood: lists, of: succeeded }
    measure: successful lists
