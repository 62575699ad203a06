# A typical operator's install manifest, with its CRDs, RBAC rules, workload, and the policies that limit the workload.
apiVersion: v1
kind: Namespace
metadata: { name: backup-system, labels: { app: backup } }
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: backups.backup.example.com
  annotations: { controller-gen.kubebuilder.io/version: v0.16.1 }
spec:
  group: backup.example.com
  names:
    { kind: Backup, listKind: BackupList, plural: backups, singular: backup, shortNames: [bk], categories: [backup] }
  scope: Namespaced
  versions:
    - name: v1
      served: true
      storage: true
      subresources:
        status: {}
        scale:
          { specReplicasPath: .spec.copies, statusReplicasPath: .status.copies, labelSelectorPath: .status.selector }
      additionalPrinterColumns:
        - { name: Volume, type: string, jsonPath: .spec.volume }
        - { name: Copies, type: integer, jsonPath: .spec.copies }
        - { name: Ready, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].status' }
        - { name: Keep, type: string, jsonPath: .spec.keep, priority: 1 }
        - { name: Age, type: date, jsonPath: .metadata.creationTimestamp }
      selectableFields: [{ jsonPath: .spec.volume }]
      schema:
        openAPIV3Schema:
          description: A copy of a volume, made again and again.
          type: object
          required: [spec]
          properties:
            apiVersion: { description: The version of this representation., type: string }
            kind: { description: What the object is., type: string }
            metadata: { type: object }
            spec:
              description: What is copied, and where to.
              type: object
              required: [volume]
              properties:
                volume:
                  {
                    description: The claim of the volume.,
                    type: string,
                    minLength: 1,
                    maxLength: 63,
                    pattern: "^[a-z0-9-]+$",
                  }
                copies:
                  {
                    description: How many are kept at once.,
                    type: integer,
                    format: int32,
                    minimum: 0,
                    maximum: 9,
                    default: 1,
                  }
                keep:
                  {
                    description: How long.,
                    type: string,
                    default: 24h,
                    x-kubernetes-validations:
                      [{ rule: duration(self) > duration('0s'), message: must be longer than nothing }],
                    maxLength: 20,
                  }
                port: { x-kubernetes-int-or-string: true, anyOf: [{ type: integer }, { type: string }] }
                options: { type: object, x-kubernetes-preserve-unknown-fields: true }
                labels: { type: object, additionalProperties: { type: string } }
                targets:
                  type: array
                  maxItems: 10
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [name]
                  items:
                    type: object
                    required: [name]
                    properties:
                      name: { type: string }
                      url: { type: string, format: uri }
                      secretRef: { type: object, properties: { name: { type: string } } }
            status:
              type: object
              properties:
                copies: { type: integer }
                selector: { type: string }
                conditions:
                  type: array
                  items:
                    {
                      type: object,
                      required: [type, status],
                      properties: { type: { type: string }, status: { type: string }, reason: { type: string } },
                    }
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: { name: stores.backup.example.com }
spec:
  group: backup.example.com
  names: { kind: Store, plural: stores }
  scope: Cluster
  versions:
    - {
        name: v1beta1,
        served: true,
        storage: false,
        deprecated: true,
        schema:
          {
            openAPIV3Schema:
              { type: object, properties: { spec: { type: object, properties: { url: { type: string } } } } },
          },
      }
    - {
        name: v1,
        served: true,
        storage: true,
        schema:
          {
            openAPIV3Schema:
              {
                type: object,
                properties:
                  {
                    spec:
                      {
                        type: object,
                        properties:
                          { url: { type: string }, class: { type: string, enum: [slow, fast], default: slow } },
                      },
                  },
              },
          },
      }
---
apiVersion: v1
kind: ServiceAccount
metadata: { name: operator, namespace: backup-system }
---
apiVersion: v1
kind: ConfigMap
metadata: { name: operator, namespace: backup-system }
data: { config.yaml: "workers: 2\n" }
---
apiVersion: v1
kind: Secret
metadata: { name: store-key, namespace: backup-system }
stringData: { key: secret }
---
apiVersion: v1
kind: Service
metadata: { name: operator-metrics, namespace: backup-system }
spec: { selector: { app: backup }, ports: [{ name: http, port: 8080 }] }
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: operator, namespace: backup-system }
spec:
  selector: { matchLabels: { app: backup } }
  template:
    metadata: { labels: { app: backup } }
    spec:
      serviceAccountName: operator
      containers: [{ name: operator, image: registry.example.com/backup-operator:1, args: [--config=/etc/config.yaml] }]
---
apiVersion: v1
kind: ServiceAccount
metadata: { name: agent, namespace: backup-system }
---
apiVersion: v1
kind: ServiceAccount
metadata: { name: cleaner, namespace: backup-system }
automountServiceAccountToken: false
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: { name: backup-operator }
rules:
  - { apiGroups: [backup.example.com], resources: [backups, backups/status, backups/finalizers, stores], verbs: ["*"] }
  - { apiGroups: [""], resources: [persistentvolumeclaims, persistentvolumes], verbs: [get, list, watch] }
  - { apiGroups: [""], resources: [events], verbs: [create, patch] }
  - { apiGroups: [batch], resources: [jobs], verbs: [get, list, watch, create, delete] }
  - { nonResourceURLs: [/metrics], verbs: [get] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: { name: backup-agent }
rules: [{ apiGroups: [backup.example.com], resources: [backups], resourceNames: [data], verbs: [get] }]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: { name: backup-view, labels: { rbac.authorization.k8s.io/aggregate-to-view: "true" } }
rules: [{ apiGroups: [backup.example.com], resources: [backups, stores], verbs: [get, list, watch] }]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: { name: backup-edit, labels: { rbac.authorization.k8s.io/aggregate-to-edit: "true" } }
rules: [{ apiGroups: [backup.example.com], resources: [backups], verbs: [create, update, patch, delete] }]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: { name: backup-all }
aggregationRule: { clusterRoleSelectors: [{ matchLabels: { example.com/aggregate-to-backup-all: "true" } }] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: { name: backup-operator }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: backup-operator }
subjects: [{ kind: ServiceAccount, name: operator, namespace: backup-system }]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: { name: backup-agent }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: backup-agent }
subjects: [{ kind: ServiceAccount, name: agent, namespace: backup-system }]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: { name: leader-election, namespace: backup-system }
rules: [{ apiGroups: [coordination.k8s.io], resources: [leases], verbs: [get, create, update] }]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: { name: secrets, namespace: backup-system }
rules: [{ apiGroups: [""], resources: [secrets], resourceNames: [store-key], verbs: [get] }]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: { name: cleaner, namespace: backup-system }
rules: [{ apiGroups: [""], resources: [pods], verbs: [list, deletecollection] }]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: { name: leader-election, namespace: backup-system }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: leader-election }
subjects: [{ kind: ServiceAccount, name: operator, namespace: backup-system }]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: { name: secrets, namespace: backup-system }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: secrets }
subjects: [{ kind: ServiceAccount, name: operator, namespace: backup-system }, { kind: ServiceAccount, name: agent }]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: { name: cleaner, namespace: backup-system }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: cleaner }
subjects: [{ kind: ServiceAccount, name: cleaner, namespace: backup-system }]
---
apiVersion: v1
kind: ConfigMap
metadata: { name: agent, namespace: backup-system }
data: { exclude: "/tmp\n/proc\n" }
---
apiVersion: v1
kind: ConfigMap
metadata: { name: dashboards, namespace: backup-system, labels: { grafana_dashboard: "1" } }
binaryData: { logo.png: iVBORw0KGgo= }
---
apiVersion: v1
kind: Service
metadata: { name: agents, namespace: backup-system }
spec: { clusterIP: None, selector: { app: backup-agent }, ports: [{ port: 9000 }] }
---
apiVersion: apps/v1
kind: DaemonSet
metadata: { name: agent, namespace: backup-system }
spec:
  selector: { matchLabels: { app: backup-agent } }
  template:
    metadata: { labels: { app: backup-agent } }
    spec:
      serviceAccountName: agent
      tolerations: [{ operator: Exists }]
      containers:
        - name: agent
          image: registry.example.com/backup-agent:1
          volumeMounts: [{ name: host, mountPath: /host, readOnly: true }]
      volumes: [{ name: host, hostPath: { path: / } }]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: cache, namespace: backup-system }
spec:
  serviceName: cache
  selector: { matchLabels: { app: backup-cache } }
  template:
    metadata: { labels: { app: backup-cache } }
    spec: { containers: [{ name: cache, image: "registry.example.com/backup-cache:1" }] }
  volumeClaimTemplates:
    - { metadata: { name: data }, spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } } }
---
apiVersion: batch/v1
kind: CronJob
metadata: { name: cleaner, namespace: backup-system }
spec:
  schedule: "0 3 * * *"
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      template:
        spec:
          {
            restartPolicy: Never,
            serviceAccountName: cleaner,
            containers: [{ name: cleaner, image: "registry.example.com/cleaner:1" }],
          }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: operator, namespace: backup-system }
spec: { minAvailable: 1, selector: { matchLabels: { app: backup } } }
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: agents, namespace: backup-system }
spec:
  podSelector: { matchLabels: { app: backup-agent } }
  policyTypes: [Ingress]
  ingress: [{ from: [{ podSelector: { matchLabels: { app: backup } } }], ports: [{ port: 9000 }] }]
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: { name: operator, namespace: backup-system }
spec:
  rules:
    - host: backup.example.com
      http:
        {
          paths:
            [{ path: /, pathType: Prefix, backend: { service: { name: operator-metrics, port: { name: http } } } }],
        }
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: { name: operator, namespace: backup-system }
spec: { minReplicas: 1, maxReplicas: 3, scaleTargetRef: { apiVersion: apps/v1, kind: Deployment, name: operator } }
---
apiVersion: v1
kind: ResourceQuota
metadata: { name: backup-system, namespace: backup-system }
spec: { hard: { pods: "20", count/jobs.batch: "10" } }
---
apiVersion: v1
kind: LimitRange
metadata: { name: backup-system, namespace: backup-system }
spec: { limits: [{ type: Container, defaultRequest: { cpu: 10m, memory: 16Mi } }] }
---
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata: { name: backup }
value: 1000
description: Backups may take the place of what can wait.
---
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: { name: backup }
provisioner: backup.example.com/volumes
reclaimPolicy: Retain
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: { name: store, namespace: backup-system }
spec: { storageClassName: backup, accessModes: [ReadWriteMany], resources: { requests: { storage: 10Gi } } }
---
apiVersion: batch/v1
kind: Job
metadata: { name: migrate, namespace: backup-system }
spec:
  backoffLimit: 2
  template:
    {
      spec:
        { restartPolicy: OnFailure, containers: [{ name: migrate, image: "registry.example.com/backup-operator:1" }] },
    }
---
apiVersion: networking.k8s.io/v1
kind: IngressClass
metadata: { name: backup }
spec: { controller: backup.example.com/ingress }
