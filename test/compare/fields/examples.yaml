# Valid values for the fields where none can be generated from the schema. Each key is a model name such as `Probe`, or a qualified name
# such as `autoscaling.v2.MetricSpec` if the short one is ambiguous.
#
# The first example of a model is its smallest valid value; required fields that it lacks are generated. Each further example is merged
# into the first when one of its fields is tested, and a null removes a field. `npm run compare` names the fields that need an example.

# Metadata
ObjectMeta:
  - {}
  - finalizers: [example.com/a]
  - managedFields:
      [
        {
          manager: a,
          operation: Update,
          apiVersion: v1,
          fieldsType: FieldsV1,
          fieldsV1: { "f:metadata": { "f:labels": {} } },
        },
      ]
OwnerReference: [{ apiVersion: v1 }]
LabelSelector: [{ matchLabels: { a: a } }]
LabelSelectorRequirement: [{ operator: In, values: [a] }]
Condition: [{ status: "True" }]
LocalObjectReference: [{ name: a }]
SecretReference: [{ name: a, namespace: a }]

# Pods
Pod: [{ spec: {} }, { spec: { resourceClaims: [{}] }, status: { resourceClaimStatuses: [{}] } }]
PodTemplate: [{ template: {} }]
PodTemplateSpec: [{ metadata: { labels: { a: a } }, spec: {} }]
PodSpec:
  - containers: [{}]
  - initContainers: [{ name: init }]
  - volumes: [{}]
  - resourceClaims: [{}]
  - hostUsers: false
  - { priority: 0 }
  - { preemptionPolicy: PreemptLowerPriority }
  - { runtimeClassName: a, overhead: { memory: 1Ki } }
  - resources: { limits: { memory: 1Ki } }
  - ephemeralContainers: [{ name: debug }]
  # If two examples match a field path equally far, the first is used. These examples keep fileKeyRef out of the other variables.
  - { containers: [{ env: [{}] }] }
  - { initContainers: [{ name: init, env: [{}] }] }
  - { ephemeralContainers: [{ name: debug, env: [{}] }] }
  - { containers: [{ env: [{ valueFrom: {} }] }] }
  - { initContainers: [{ name: init, env: [{ valueFrom: {} }] }] }
  - { ephemeralContainers: [{ name: debug, env: [{ valueFrom: {} }] }] }
  - { containers: [{ env: [{ valueFrom: { fieldRef: null, fileKeyRef: {} } }] }], volumes: [{}] }
  - { initContainers: [{ name: init, env: [{ valueFrom: { fieldRef: null, fileKeyRef: {} } }] }], volumes: [{}] }
  - { ephemeralContainers: [{ name: debug, env: [{ valueFrom: { fieldRef: null, fileKeyRef: {} } }] }], volumes: [{}] }
  - { containers: [{ volumeMounts: [{}] }], volumes: [{}] }
  - { initContainers: [{ name: init, volumeMounts: [{}] }], volumes: [{}] }
  - { ephemeralContainers: [{ name: debug, volumeMounts: [{}] }], volumes: [{}] }
  - { containers: [{ volumeDevices: [{}] }], volumes: [{ persistentVolumeClaim: {} }] }
  - { initContainers: [{ name: init, volumeDevices: [{}] }], volumes: [{ persistentVolumeClaim: {} }] }
  - { ephemeralContainers: [{ name: debug, volumeDevices: [{}] }], volumes: [{ persistentVolumeClaim: {} }] }
  - { containers: [{ resources: { claims: [{}] } }], resourceClaims: [{}] }
  - { initContainers: [{ name: init, resources: { claims: [{}] } }], resourceClaims: [{}] }
  - initContainers: [{ name: init, restartPolicy: Always, lifecycle: {} }]
  - initContainers: [{ name: init, restartPolicy: Always, livenessProbe: {} }]
  - initContainers: [{ name: init, restartPolicy: Always, readinessProbe: {} }]
  - initContainers: [{ name: init, restartPolicy: Always, startupProbe: {} }]
Container: [{ image: a }, { restartPolicy: Always }]
EphemeralContainer: [{ image: a }]
ContainerPort: [{}, { hostIP: 192.0.2.1 }]
ContainerResizePolicy: [{ resourceName: cpu, restartPolicy: NotRequired }]
ContainerRestartRule: [{ action: Restart, exitCodes: { operator: In } }]
Probe: [{ exec: {} }, { exec: null, httpGet: {} }, { exec: null, tcpSocket: {} }, { exec: null, grpc: {} }]
LifecycleHandler: [{ exec: {} }, { exec: null, httpGet: {} }, { exec: null, tcpSocket: {} }, { exec: null, sleep: {} }]
ExecAction: [{ command: [a] }]
EnvFromSource: [{ configMapRef: { name: a } }, { configMapRef: null, secretRef: { name: a } }]
EnvVarSource:
  - fieldRef: {}
  - { fieldRef: null, configMapKeyRef: { name: a } }
  - { fieldRef: null, secretKeyRef: { name: a } }
  - { fieldRef: null, resourceFieldRef: {} }
ObjectFieldSelector: [{ fieldPath: metadata.name }, { apiVersion: v1 }]
ResourceFieldSelector: [{ resource: limits.memory, containerName: a }, { divisor: 1Ki }]
VolumeMount: [{}, { mountPropagation: None }, { recursiveReadOnly: Disabled }]
AppArmorProfile: [{ type: Localhost, localhostProfile: a }]
SeccompProfile: [{ type: Localhost, localhostProfile: a }]
WindowsSecurityContextOptions: [{}, { hostProcess: false }]
PodSecurityContext: [{}, { seLinuxChangePolicy: Recursive }]
PodDNSConfig: [{}, { nameservers: [192.0.2.1] }]
PodDNSConfigOption: [{ name: a }]
PodOS: [{ name: linux }]
PodResourceClaim: [{ resourceClaimName: a }, { resourceClaimName: null, resourceClaimTemplateName: a }]
HostAlias: [{ ip: 192.0.2.1 }]
Toleration: [{ key: a, effect: NoExecute }]
TopologySpreadConstraint: [{ labelSelector: {} }, { matchLabelKeys: [b] }]
PodAffinityTerm: [{ labelSelector: {} }, { matchLabelKeys: [b] }, { mismatchLabelKeys: [b] }]
NodeSelectorTerm: [{ matchExpressions: [{}] }, { matchFields: [{ key: metadata.name }] }]
NodeSelectorRequirement: [{ operator: In, values: [a] }]
PodStatus:
  - {}
  - qosClass: BestEffort
  - { hostIP: 192.0.2.1, hostIPs: [{ ip: 192.0.2.1 }] }
  - { podIP: 192.0.2.1, podIPs: [{ ip: 192.0.2.1 }] }

# Volumes
AzureDiskVolumeSource: [{ diskURI: "https://a" }]
ConfigMapVolumeSource: [{ name: a }]
ConfigMapProjection: [{ name: a }]
SecretVolumeSource: [{ secretName: a }]
SecretProjection: [{ name: a }]
ClusterTrustBundleProjection: [{ name: a }, { name: null, signerName: example.com/a, labelSelector: {} }]
PodCertificateProjection:
  - { signerName: example.com/a, keyType: ED25519, credentialBundlePath: bundle }
  - maxExpirationSeconds: 3600
  - userAnnotations: { example.com/a: a }
ServiceAccountTokenProjection: [{}, { expirationSeconds: 600 }]
DownwardAPIVolumeFile: [{ fieldRef: {} }, { fieldRef: null, resourceFieldRef: {} }]
EphemeralVolumeSource: [{ volumeClaimTemplate: {} }]
FCVolumeSource: [{ wwids: [a] }, { wwids: null, targetWWNs: [a], lun: 1 }]
FlockerVolumeSource: [{ datasetName: a }, { datasetName: null, datasetUUID: a }]
ISCSIVolumeSource:
  &iscsi [{ iqn: "iqn.2001-04.com.example:a", secretRef: {} }, { initiatorName: "iqn.2001-04.com.example:a" }]
ISCSIPersistentVolumeSource: *iscsi
ImageVolumeSource: [{ reference: a }]
NFSVolumeSource: [{ path: /a }]
QuobyteVolumeSource: [{ registry: "a:1" }]
ScaleIOVolumeSource: &named [{ volumeName: a }]
ScaleIOPersistentVolumeSource: *named
StorageOSVolumeSource: *named
StorageOSPersistentVolumeSource: [{ volumeName: a }, { secretRef: { name: a, namespace: a } }]
PersistentVolumeClaim: [{ spec: {} }]
PersistentVolumeClaimSpec:
  - { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Ki } } }
  - dataSource: { apiGroup: snapshot.storage.k8s.io, kind: VolumeSnapshot }
  - dataSourceRef: { apiGroup: example.com }
PersistentVolumeClaimStatus:
  [{}, { allocatedResources: { storage: 1Ki } }, { allocatedResourceStatuses: { storage: NodeResizePending } }]
PersistentVolume: [{ spec: {} }]
PersistentVolumeSpec:
  - { accessModes: [ReadWriteOnce], capacity: { storage: 1Ki }, csi: {} }
  - nodeAffinity: {}
  - { csi: null, local: {}, nodeAffinity: {} }
  - { csi: null, awsElasticBlockStore: {} }
  - { csi: null, azureDisk: {} }
  - { csi: null, azureFile: {} }
  - { csi: null, cephfs: {} }
  - { csi: null, cinder: {} }
  - { csi: null, fc: {} }
  - { csi: null, flexVolume: {} }
  - { csi: null, flocker: {} }
  - { csi: null, gcePersistentDisk: {} }
  - { csi: null, glusterfs: {} }
  - { csi: null, hostPath: {} }
  - { csi: null, iscsi: {} }
  - { csi: null, nfs: {} }
  - { csi: null, photonPersistentDisk: {} }
  - { csi: null, portworxVolume: {} }
  - { csi: null, quobyte: {} }
  - { csi: null, rbd: {} }
  - { csi: null, scaleIO: {} }
  - { csi: null, storageos: {} }
  - { csi: null, vsphereVolume: {} }
VolumeNodeAffinity: [{ required: {} }]
CSIDriverSpec:
  - {}
  - fsGroupPolicy: File
  - volumeLifecycleModes: [Ephemeral]
  - nodeAllocatableUpdatePeriodSeconds: 10
  - tokenRequests: [{}]
  - { serviceAccountTokenInSecrets: true, tokenRequests: [{}] }
storage.v1.TokenRequest: [{}, { expirationSeconds: 600 }]
TopologySelectorTerm: [{ matchLabelExpressions: [{}] }]
VolumeAttachmentSource:
  [{ persistentVolumeName: a }, { persistentVolumeName: null, inlineVolumeSpec: { capacity: null } }]
VolumeAttributesClass: [{ parameters: { a: a } }]

# Workloads
Deployment: [{ spec: { replicas: 0 } }]
DeploymentStrategy: [{ type: RollingUpdate }]
DeploymentStatus: &counts [{ replicas: 2, readyReplicas: 2 }]
ReplicaSet: [{ spec: { template: {} } }]
ReplicaSetStatus: *counts
ReplicationController: [{ spec: { template: {} } }]
ReplicationControllerStatus: *counts
StatefulSet: [{ spec: { replicas: 0 } }]
StatefulSetSpec: [{}, { volumeClaimTemplates: [{ metadata: { name: claim } }] }]
StatefulSetStatus: *counts
StatefulSetUpdateStrategy: [{ type: RollingUpdate }]
StatefulSetPersistentVolumeClaimRetentionPolicy: [{ whenDeleted: Delete, whenScaled: Delete }]
DaemonSet: [{ spec: {} }]
DaemonSetUpdateStrategy: [{ type: RollingUpdate }]
RollingUpdateDaemonSet: [{}, { maxUnavailable: 2 }, { maxSurge: 1, maxUnavailable: 0 }]
ControllerRevision: [{ data: { a: a } }]
Job:
  - spec: {}
  - spec:
      {
        suspend: true,
        template:
          { metadata: { annotations: { a: a } }, spec: { nodeSelector: { a: a }, affinity: {}, tolerations: [{}] } },
      }
  - spec: { manualSelector: true, selector: {} }
  - {
      status: { completedIndexes: "0", failedIndexes: "1" },
      spec: { completionMode: Indexed, completions: 3, backoffLimitPerIndex: 1 },
    }
JobSpec:
  - template: { spec: { restartPolicy: Never } }
  - { completionMode: Indexed, completions: 3 }
  - { completionMode: Indexed, completions: 3, backoffLimitPerIndex: 1, maxFailedIndexes: 1 }
  - { completionMode: Indexed, completions: 3, successPolicy: { rules: [{ succeededIndexes: "0" }] } }
  - managedBy: example.com/a
  - manualSelector: false
JobStatus:
  - {}
  - { active: 2, ready: 1 }
  - { startTime: "2001-01-01T00:00:00Z", conditions: [{}] }
  - startTime: "2001-01-01T00:00:00Z"
    completionTime: "2001-01-01T00:00:00Z"
    conditions: [{ type: SuccessCriteriaMet, status: "True" }, { type: Complete, status: "True" }]
PodFailurePolicyRule: [{ onExitCodes: {} }, { onExitCodes: null, onPodConditions: [{ status: "True" }] }]
CronJob: [{ spec: { schedule: "0 0 * * *", jobTemplate: { spec: {} } } }]
CronJobSpec: [{}, { timeZone: Europe/Berlin }]
HorizontalPodAutoscaler: [{ spec: { maxReplicas: 3 } }]
CrossVersionObjectReference: [{ apiVersion: apps/v1 }]
MetricSpec:
  - { type: Resource, resource: { name: cpu } }
  - { type: ContainerResource, resource: null, containerResource: { name: cpu } }
  - { type: External, resource: null, external: {} }
  - { type: Object, resource: null, object: {} }
  - { type: Pods, resource: null, pods: {} }
MetricTarget:
  - { type: AverageValue, averageValue: 1Ki }
  - { type: Utilization, averageValue: null, averageUtilization: 1 }
  - { type: Value, averageValue: null, value: 1Ki }
HPAScalingRules: [{}, { selectPolicy: Min }]
HPAScalingPolicy: [{ type: Pods }]

# Networking
Service: [{ spec: {} }, { spec: { type: LoadBalancer }, status: { loadBalancer: {} } }]
ServiceSpec:
  - ports: [{}]
  - { clusterIP: None, clusterIPs: [None] }
  - externalIPs: [192.0.2.1]
  - { type: ExternalName, externalName: a }
  - { type: NodePort, ports: [{ nodePort: 30001 }] }
  - { type: LoadBalancer, externalTrafficPolicy: Local, healthCheckNodePort: 30011 }
  - { type: LoadBalancer, allocateLoadBalancerNodePorts: false }
  - { type: LoadBalancer, loadBalancerClass: a, loadBalancerSourceRanges: [192.0.2.0/24] }
  - { sessionAffinity: ClientIP, sessionAffinityConfig: {} }
  - trafficDistribution: PreferClose
LoadBalancerIngress: [{ ip: 192.0.2.1 }, { ipMode: Proxy }]
EndpointSubset: [{ addresses: [{}] }]
EndpointAddress: [{ ip: 192.0.2.1 }]
EndpointSlice: [{ addressType: IPv4 }]
Endpoint: [{ addresses: [192.0.2.1] }]
Ingress: [{ spec: { defaultBackend: {} } }]
IngressBackend: [{ service: { port: {} } }, { service: null, resource: {} }]
ServiceBackendPort: [{ number: 1 }, { number: null, name: a }]
HTTPIngressPath: [{ path: /a }]
IngressLoadBalancerIngress: [{ ip: 192.0.2.1 }]
IngressClass: [{ spec: { controller: example.com/a } }]
IngressClassParametersReference: [{ scope: Namespace, namespace: a }]
NetworkPolicyPeer: [{ podSelector: {} }, { podSelector: null, ipBlock: { cidr: 192.0.2.0/24, except: [192.0.2.0/25] } }]
NetworkPolicyPort: [{ port: 1 }]
IPAddress: [{ spec: {} }]
ServiceCIDR: [{ spec: { cidrs: ["2001:db8:1::/112"] } }]

# The rest of the core group
core.v1.Event:
  - involvedObject: { namespace: fields-events }
  - { eventTime: "2001-01-01T00:00:00.000000Z", reportingComponent: a, reportingInstance: a, action: a, reason: a }
events.v1.Event:
  [
    {
      regarding: { namespace: fields-events },
      reportingController: a,
      reportingInstance: a,
      action: a,
      reason: a,
      type: Normal,
    },
  ]
events.v1.EventSeries: [{ count: 2 }]
ServiceAccount: [{}, { secrets: [{ name: a }] }]
LimitRangeItem: [{ type: Container }]
NamespaceSpec: [{ finalizers: [example.com/a] }]
NodeStatus: [{}, { declaredFeatures: [A] }]
NodeSpec: [{}, { podCIDR: 192.0.2.0/24, podCIDRs: [192.0.2.0/24] }]
NodeConfigSource: [{ configMap: {} }]
NodeConfigStatus:
  [
    {},
    { active: &config { configMap: { uid: a, resourceVersion: "1" } } },
    { assigned: *config },
    { lastKnownGood: *config },
  ]
ScopedResourceSelectorRequirement: [{ scopeName: PriorityClass, operator: In, values: [a] }]

# Access and admission. No rule matches a resource that exists, so no server calls a webhook.
PolicyRule: [{ apiGroups: [a], resources: [a] }, { apiGroups: null, resources: null, nonResourceURLs: [/a] }]
RoleRef: [{ apiGroup: rbac.authorization.k8s.io, kind: ClusterRole }]
rbac.v1.Subject: [{ kind: User }, { apiGroup: rbac.authorization.k8s.io }]
AggregationRule: [{ clusterRoleSelectors: [{}] }]
CertificateSigningRequestSpec:
  - signerName: example.com/a
    usages: [client auth]
    request: LS0tLS1CRUdJTiBDRVJUSUZJQ0FURSBSRVFVRVNULS0tLS0KTUlIWE1INENBUUF3SERFTk1Bc0dBMVVFQ2d3RWRHVmhiVEVMTUFrR0ExVUVBd3dDYldVd1dUQVRCZ2NxaGtqTwpQUUlCQmdncWhrak9QUU1CQndOQ0FBVERhQjFCNnJxZlUyOEFKdjQrMnk5UVRJNER5MkZ0VHNJQ05ZQ2lmY2w1CjRMSHo3VVVGTjFWSllxWE9xOE5IQVdmdGdqckNhWE1MT2RSbllWZ0xwTUtNb0FBd0NnWUlLb1pJemowRUF3SUQKU1FBd1JnSWhBSUx6MTV0bGEvWW83OHVqeFZVR3MyVDQybFQ1b1BabEs5RXZjRmFMb1RhUUFpRUFrWFYyckFKMwpaazEzTHJmYUVWTlMvaVd4a3RIa2I5bkgwcG10Q3VhV2xyZz0KLS0tLS1FTkQgQ0VSVElGSUNBVEUgUkVRVUVTVC0tLS0tCg==
  - expirationSeconds: 600
CertificateSigningRequestCondition: [{ status: "True" }]
ClusterTrustBundleSpec:
  - trustBundle: "-----BEGIN CERTIFICATE-----\nMIHSMIGFoAMCAQICEEqfGv1Y2/rV4L7SczJBVXcwBQYDK2VwMAAwIBcNNzAwMTAx\nMDAwMDAwWhgPMjEwMDAxMDEwMDAwMDBaMAAwKjAFBgMrZXADIQANufREhtW9NpcN\nZlbD3zBsApzGNV6npYzu8uS3ShFlz6MTMBEwDwYDVR0TAQH/BAUwAwEB/zAFBgMr\nZXADQQAe3wTC3kfSPiIHQcTMT2CUIZnfwsiki1S6ZlFf3qfDlG06QVFnyzEAJMfj\nUo83sQIi3It3oXIaVxBrysMAf/8M\n-----END CERTIFICATE-----\n"
PodCertificateRequestSpec:
  - signerName: example.com/a
    stubPKCS10Request: MH8wMwIBADAAMCowBQYDK2VwAyEADbn0RIbVvTaXDWZWw98wbAKcxjVep6WM7vLkt0oRZc+gADAFBgMrZXADQQBay9UTgOmFslwG9nME62Lzma2gidp2p6+lpWrQFs7lcq8X7wZLzH8wYLeI10aI+w+q6FiUmTUp5UcDBKvzLckL
  - maxExpirationSeconds: 3600
  - unverifiedUserAnnotations: { example.com/a: a }
PodCertificateRequestStatus: [{}, { conditions: [{ type: Denied }] }]
StorageVersionMigration: [{ spec: {} }]
StorageVersionMigrationStatus: [{}, { resourceVersion: "1" }]
MutatingWebhook: [&webhook { name: a.example.com, admissionReviewVersions: [v1] }, { reinvocationPolicy: IfNeeded }]
ValidatingWebhook: [*webhook]
WebhookClientConfig: [{ service: {} }, { service: null, url: "https://a.invalid" }]
admissionregistration.v1.ServiceReference: &path [{}, { path: /a }]
RuleWithOperations:
  &rule [{ apiGroups: [a], apiVersions: [a], resources: [a], operations: [CREATE] }, { scope: Cluster }]
NamedRuleWithOperations: *rule
MatchCondition: &true [{ expression: "true" }]
Variable: *true
Validation: [{ expression: "true" }, { messageExpression: '"a"' }, { reason: Forbidden }]
AuditAnnotation: [{ valueExpression: '"a"' }]
ValidatingAdmissionPolicy: [{ spec: { matchConstraints: { resourceRules: [{}] }, validations: [{}] } }]
ValidatingAdmissionPolicyBinding: [{ spec: { policyName: a, validationActions: [Audit] } }]
MutatingAdmissionPolicy:
  [{ spec: { matchConstraints: { resourceRules: [{}] }, mutations: [{}], reinvocationPolicy: Never } }]
MutatingAdmissionPolicyBinding: [{ spec: { policyName: a } }]
Mutation:
  - { patchType: ApplyConfiguration, applyConfiguration: { expression: "Object{}" } }
  - {
      patchType: JSONPatch,
      applyConfiguration: null,
      jsonPatch: { expression: '[JSONPatch{op: "remove", path: "/a"}]' },
    }
ParamKind: [{ apiVersion: v1, kind: ConfigMap }]
ParamRef: [{ name: a, parameterNotFoundAction: Allow }, { name: null, selector: {} }]
FlowSchema: [{ spec: { matchingPrecedence: 2000 } }]
FlowDistinguisherMethod: [{ type: ByUser }]
FlowSchemaCondition: &typed [{ type: a }]
PolicyRulesWithSubjects: [{ nonResourceRules: [{ nonResourceURLs: [/a], verbs: [get] }] }]
ResourcePolicyRule: [{ verbs: [get], clusterScope: true }]
flowcontrol.v1.Subject:
  [
    { kind: User, user: {} },
    { kind: Group, user: null, group: {} },
    { kind: ServiceAccount, user: null, serviceAccount: {} },
  ]
PriorityLevelConfiguration:
  [{ spec: { type: Limited, limited: { limitResponse: { type: Queue, queuing: { handSize: 1 } } } } }]
PriorityLevelConfigurationCondition: *typed

# Extensions. The services that they name do not exist.
APIService: [{ spec: { version: v1 } }]
APIServiceSpec:
  [
    {},
    { service: &service { namespace: a, name: a }, insecureSkipTLSVerify: true },
    { service: *service, caBundle: YQ== },
  ]
APIServiceCondition: [{ status: "True" }]
CustomResourceDefinitionSpec: [{ scope: Cluster, names: { plural: as, kind: A } }, { preserveUnknownFields: false }]
CustomResourceDefinitionStatus: [{ storedVersions: [a] }]
CustomResourceDefinitionNames: [{ plural: as, kind: A }]
CustomResourceDefinitionVersion:
  - schema: { openAPIV3Schema: { type: object, properties: { a: { type: string } } } }
  - { deprecated: true, deprecationWarning: a }
CustomResourceColumnDefinition: [{ type: string, jsonPath: .a }, { format: byte }]
CustomResourceConversion:
  [{ strategy: None }, { strategy: Webhook, webhook: { conversionReviewVersions: [v1], clientConfig: {} } }]
CustomResourceSubresourceScale:
  [{ specReplicasPath: .spec.a, statusReplicasPath: .status.a }, { labelSelectorPath: .status.b }]
apiextensions.v1.ServiceReference: *path
SelectableField: [{ jsonPath: .a }]
JSONSchemaProps:
  [{}, { x-kubernetes-map-type: granular }, { nullable: false }, { uniqueItems: false }, { items: { type: string } }]
ValidationRule:
  [
    { rule: "true" },
    { messageExpression: '"a"' },
    { fieldPath: .a },
    { rule: "oldSelf.hasValue()", optionalOldSelf: true },
  ]

# Devices
DeviceSelector: [{ cel: { expression: "true" } }]
DeviceClassConfiguration: &opaque [{ opaque: {} }]
DeviceClaimConfiguration: *opaque
DeviceAllocationConfiguration: [{ opaque: {}, source: FromClaim }]
ResourceClaimSpec: [{ devices: { requests: [{}] } }]
DeviceRequest: [{ exactly: {} }, { exactly: null, firstAvailable: [{}] }]
ExactDeviceRequest: [{}, { allocationMode: All }, { adminAccess: false }]
DeviceSubRequest: [{}, { allocationMode: All }]
DeviceConstraint: [{ matchAttribute: example.com/a }, { matchAttribute: null, distinctAttribute: example.com/a }]
DeviceToleration: [{ key: a, operator: Equal }]
DeviceRequestAllocationResult:
  - {}
  - adminAccess: false
  - &binding { bindingConditions: [Ready], bindingFailureConditions: [Failed] }
  - shareID: 00000000-0000-4000-8000-000000000000
ResourceClaimStatus: [{ allocation: { devices: { results: [{}] } } }]
NetworkDeviceData: [{}, { ips: [192.0.2.1/24] }]
ResourceSliceSpec:
  - nodeName: a
  - { nodeName: null, allNodes: true }
  - { nodeName: null, nodeSelector: {} }
  - { nodeName: null, perDeviceNodeSelection: true }
Device: [{}, *binding, { allowMultipleAllocations: true, capacity: { a: { value: "8" } } }]
DeviceCapacity: [{ value: "8" }]
CapacityRequestPolicy: [{ default: "2" }, { validValues: ["2", "4"] }]
CapacityRequestPolicyRange: [{ min: "2" }, { max: "6", step: "2" }]
DeviceTaint: [{ key: a, effect: NoSchedule, timeAdded: "2020-01-01T00:00:00Z" }]
DeviceClassSpec: [{}, { extendedResourceName: example.com/a }]
DeviceAttribute: [{ int: 1 }, { int: null, bool: true }, { int: null, string: a }, { int: null, version: 1.0.0 }]
