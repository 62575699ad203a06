# This is an invented cluster. It was exported from Kubernetes 1.34, with kwok playing its nodes.
apiVersion: v1
items:
- apiVersion: v1
  kind: Node
  metadata:
    annotations:
      node.alpha.kubernetes.io/ttl: "0"
    creationTimestamp: "2027-01-10T06:20:38Z"
    labels:
      eks.amazonaws.com/nodegroup: general
      kubernetes.io/hostname: ip-10-0-1-17.internal
      topology.kubernetes.io/zone: a
    name: ip-10-0-1-17.internal
    resourceVersion: "250"
    uid: fa298184-7b79-4780-8daa-9534ceeafb18
  spec: {}
  status:
    allocatable:
      cpu: 3920m
      memory: 15Gi
      pods: "58"
    capacity:
      cpu: "4"
      memory: 16Gi
      pods: "58"
    conditions:
    - lastHeartbeatTime: "2027-01-10T06:20:39Z"
      lastTransitionTime: "2027-01-10T06:20:38Z"
      message: kubelet is posting ready status
      reason: KubeletReady
      status: "True"
      type: Ready
    - lastHeartbeatTime: "2027-01-10T06:20:39Z"
      lastTransitionTime: "2027-01-10T06:20:38Z"
      message: kubelet has sufficient memory available
      reason: KubeletHasSufficientMemory
      status: "False"
      type: MemoryPressure
    - lastHeartbeatTime: "2027-01-10T06:20:39Z"
      lastTransitionTime: "2027-01-10T06:20:38Z"
      message: kubelet has no disk pressure
      reason: KubeletHasNoDiskPressure
      status: "False"
      type: DiskPressure
    - lastHeartbeatTime: "2027-01-10T06:20:39Z"
      lastTransitionTime: "2027-01-10T06:20:38Z"
      message: kubelet has sufficient PID available
      reason: KubeletHasSufficientPID
      status: "False"
      type: PIDPressure
    - lastHeartbeatTime: "2027-01-10T06:20:39Z"
      lastTransitionTime: "2027-01-10T06:20:38Z"
      message: RouteController created a route
      reason: RouteCreated
      status: "False"
      type: NetworkUnavailable
    daemonEndpoints:
      kubeletEndpoint:
        Port: 0
    nodeInfo:
      architecture: amd64
      bootID: ""
      containerRuntimeVersion: kwok-0.8.0
      kernelVersion: kwok-0.8.0
      kubeProxyVersion: kwok-0.8.0
      kubeletVersion: v1.34.3
      machineID: ""
      operatingSystem: linux
      osImage: ""
      systemUUID: ""
    phase: Running
- apiVersion: v1
  kind: Node
  metadata:
    annotations:
      node.alpha.kubernetes.io/ttl: "0"
    creationTimestamp: "2027-01-10T06:20:38Z"
    labels:
      eks.amazonaws.com/nodegroup: general
      kubernetes.io/hostname: ip-10-0-1-86.internal
      topology.kubernetes.io/zone: a
    name: ip-10-0-1-86.internal
    resourceVersion: "247"
    uid: 3cb8ea8e-58e5-426e-ade4-0a3277f0c629
  spec: {}
  status:
    allocatable:
      cpu: 3920m
      memory: 15Gi
      pods: "58"
    capacity:
      cpu: "4"
      memory: 16Gi
      pods: "58"
    conditions:
    - lastHeartbeatTime: "2027-01-10T06:20:39Z"
      lastTransitionTime: "2027-01-10T06:20:38Z"
      message: kubelet is posting ready status
      reason: KubeletReady
      status: "True"
      type: Ready
    - lastHeartbeatTime: "2027-01-10T06:20:39Z"
      lastTransitionTime: "2027-01-10T06:20:38Z"
      message: kubelet has sufficient memory available
      reason: KubeletHasSufficientMemory
      status: "False"
      type: MemoryPressure
    - lastHeartbeatTime: "2027-01-10T06:20:39Z"
      lastTransitionTime: "2027-01-10T06:20:38Z"
      message: kubelet has no disk pressure
      reason: KubeletHasNoDiskPressure
      status: "False"
      type: DiskPressure
    - lastHeartbeatTime: "2027-01-10T06:20:39Z"
      lastTransitionTime: "2027-01-10T06:20:38Z"
      message: kubelet has sufficient PID available
      reason: KubeletHasSufficientPID
      status: "False"
      type: PIDPressure
    - lastHeartbeatTime: "2027-01-10T06:20:39Z"
      lastTransitionTime: "2027-01-10T06:20:38Z"
      message: RouteController created a route
      reason: RouteCreated
      status: "False"
      type: NetworkUnavailable
    daemonEndpoints:
      kubeletEndpoint:
        Port: 0
    nodeInfo:
      architecture: amd64
      bootID: ""
      containerRuntimeVersion: kwok-0.8.0
      kernelVersion: kwok-0.8.0
      kubeProxyVersion: kwok-0.8.0
      kubeletVersion: v1.34.3
      machineID: ""
      operatingSystem: linux
      osImage: ""
      systemUUID: ""
    phase: Running
- apiVersion: v1
  kind: Node
  metadata:
    annotations:
      node.alpha.kubernetes.io/ttl: "0"
    creationTimestamp: "2027-01-10T06:20:38Z"
    labels:
      eks.amazonaws.com/nodegroup: general
      kubernetes.io/hostname: ip-10-0-2-109.internal
      topology.kubernetes.io/zone: b
    name: ip-10-0-2-109.internal
    resourceVersion: "244"
    uid: e922e208-8dbc-41ba-8345-1ef807e9a9f0
  spec: {}
  status:
    allocatable:
      cpu: 3920m
      memory: 15Gi
      pods: "58"
    capacity:
      cpu: "4"
      memory: 16Gi
      pods: "58"
    conditions:
    - lastHeartbeatTime: "2027-01-10T06:20:39Z"
      lastTransitionTime: "2027-01-10T06:20:38Z"
      message: kubelet is posting ready status
      reason: KubeletReady
      status: "True"
      type: Ready
    - lastHeartbeatTime: "2027-01-10T06:20:39Z"
      lastTransitionTime: "2027-01-10T06:20:38Z"
      message: kubelet has sufficient memory available
      reason: KubeletHasSufficientMemory
      status: "False"
      type: MemoryPressure
    - lastHeartbeatTime: "2027-01-10T06:20:39Z"
      lastTransitionTime: "2027-01-10T06:20:38Z"
      message: kubelet has no disk pressure
      reason: KubeletHasNoDiskPressure
      status: "False"
      type: DiskPressure
    - lastHeartbeatTime: "2027-01-10T06:20:39Z"
      lastTransitionTime: "2027-01-10T06:20:38Z"
      message: kubelet has sufficient PID available
      reason: KubeletHasSufficientPID
      status: "False"
      type: PIDPressure
    - lastHeartbeatTime: "2027-01-10T06:20:39Z"
      lastTransitionTime: "2027-01-10T06:20:38Z"
      message: RouteController created a route
      reason: RouteCreated
      status: "False"
      type: NetworkUnavailable
    daemonEndpoints:
      kubeletEndpoint:
        Port: 0
    nodeInfo:
      architecture: amd64
      bootID: ""
      containerRuntimeVersion: kwok-0.8.0
      kernelVersion: kwok-0.8.0
      kubeProxyVersion: kwok-0.8.0
      kubeletVersion: v1.34.3
      machineID: ""
      operatingSystem: linux
      osImage: ""
      systemUUID: ""
    phase: Running
- apiVersion: v1
  kind: Node
  metadata:
    annotations:
      node.alpha.kubernetes.io/ttl: "0"
    creationTimestamp: "2027-01-10T06:20:38Z"
    labels:
      eks.amazonaws.com/nodegroup: general
      kubernetes.io/hostname: ip-10-0-2-40.internal
      topology.kubernetes.io/zone: b
    name: ip-10-0-2-40.internal
    resourceVersion: "246"
    uid: 4722ea3c-2966-46fa-9fee-3de7428400c8
  spec: {}
  status:
    allocatable:
      cpu: 3920m
      memory: 15Gi
      pods: "58"
    capacity:
      cpu: "4"
      memory: 16Gi
      pods: "58"
    conditions:
    - lastHeartbeatTime: "2027-01-10T06:20:39Z"
      lastTransitionTime: "2027-01-10T06:20:38Z"
      message: kubelet is posting ready status
      reason: KubeletReady
      status: "True"
      type: Ready
    - lastHeartbeatTime: "2027-01-10T06:20:39Z"
      lastTransitionTime: "2027-01-10T06:20:38Z"
      message: kubelet has sufficient memory available
      reason: KubeletHasSufficientMemory
      status: "False"
      type: MemoryPressure
    - lastHeartbeatTime: "2027-01-10T06:20:39Z"
      lastTransitionTime: "2027-01-10T06:20:38Z"
      message: kubelet has no disk pressure
      reason: KubeletHasNoDiskPressure
      status: "False"
      type: DiskPressure
    - lastHeartbeatTime: "2027-01-10T06:20:39Z"
      lastTransitionTime: "2027-01-10T06:20:38Z"
      message: kubelet has sufficient PID available
      reason: KubeletHasSufficientPID
      status: "False"
      type: PIDPressure
    - lastHeartbeatTime: "2027-01-10T06:20:39Z"
      lastTransitionTime: "2027-01-10T06:20:38Z"
      message: RouteController created a route
      reason: RouteCreated
      status: "False"
      type: NetworkUnavailable
    daemonEndpoints:
      kubeletEndpoint:
        Port: 0
    nodeInfo:
      architecture: amd64
      bootID: ""
      containerRuntimeVersion: kwok-0.8.0
      kernelVersion: kwok-0.8.0
      kubeProxyVersion: kwok-0.8.0
      kubeletVersion: v1.34.3
      machineID: ""
      operatingSystem: linux
      osImage: ""
      systemUUID: ""
    phase: Running
- apiVersion: v1
  kind: Node
  metadata:
    annotations:
      node.alpha.kubernetes.io/ttl: "0"
    creationTimestamp: "2027-01-10T06:20:38Z"
    labels:
      eks.amazonaws.com/nodegroup: general
      kubernetes.io/hostname: ip-10-0-3-132.internal
      topology.kubernetes.io/zone: c
    name: ip-10-0-3-132.internal
    resourceVersion: "245"
    uid: 7a212e61-340a-43c8-8376-efe3de42b024
  spec: {}
  status:
    allocatable:
      cpu: 3920m
      memory: 15Gi
      pods: "58"
    capacity:
      cpu: "4"
      memory: 16Gi
      pods: "58"
    conditions:
    - lastHeartbeatTime: "2027-01-10T06:20:39Z"
      lastTransitionTime: "2027-01-10T06:20:38Z"
      message: kubelet is posting ready status
      reason: KubeletReady
      status: "True"
      type: Ready
    - lastHeartbeatTime: "2027-01-10T06:20:39Z"
      lastTransitionTime: "2027-01-10T06:20:38Z"
      message: kubelet has sufficient memory available
      reason: KubeletHasSufficientMemory
      status: "False"
      type: MemoryPressure
    - lastHeartbeatTime: "2027-01-10T06:20:39Z"
      lastTransitionTime: "2027-01-10T06:20:38Z"
      message: kubelet has no disk pressure
      reason: KubeletHasNoDiskPressure
      status: "False"
      type: DiskPressure
    - lastHeartbeatTime: "2027-01-10T06:20:39Z"
      lastTransitionTime: "2027-01-10T06:20:38Z"
      message: kubelet has sufficient PID available
      reason: KubeletHasSufficientPID
      status: "False"
      type: PIDPressure
    - lastHeartbeatTime: "2027-01-10T06:20:39Z"
      lastTransitionTime: "2027-01-10T06:20:38Z"
      message: RouteController created a route
      reason: RouteCreated
      status: "False"
      type: NetworkUnavailable
    daemonEndpoints:
      kubeletEndpoint:
        Port: 0
    nodeInfo:
      architecture: amd64
      bootID: ""
      containerRuntimeVersion: kwok-0.8.0
      kernelVersion: kwok-0.8.0
      kubeProxyVersion: kwok-0.8.0
      kubeletVersion: v1.34.3
      machineID: ""
      operatingSystem: linux
      osImage: ""
      systemUUID: ""
    phase: Running
- apiVersion: v1
  kind: Node
  metadata:
    annotations:
      node.alpha.kubernetes.io/ttl: "0"
    creationTimestamp: "2027-01-10T06:20:38Z"
    labels:
      eks.amazonaws.com/nodegroup: general
      kubernetes.io/hostname: ip-10-0-3-63.internal
      topology.kubernetes.io/zone: c
    name: ip-10-0-3-63.internal
    resourceVersion: "248"
    uid: f16dd20f-ff3a-4981-8dbd-583622a70e63
  spec: {}
  status:
    allocatable:
      cpu: 3920m
      memory: 15Gi
      pods: "58"
    capacity:
      cpu: "4"
      memory: 16Gi
      pods: "58"
    conditions:
    - lastHeartbeatTime: "2027-01-10T06:20:39Z"
      lastTransitionTime: "2027-01-10T06:20:38Z"
      message: kubelet is posting ready status
      reason: KubeletReady
      status: "True"
      type: Ready
    - lastHeartbeatTime: "2027-01-10T06:20:39Z"
      lastTransitionTime: "2027-01-10T06:20:38Z"
      message: kubelet has sufficient memory available
      reason: KubeletHasSufficientMemory
      status: "False"
      type: MemoryPressure
    - lastHeartbeatTime: "2027-01-10T06:20:39Z"
      lastTransitionTime: "2027-01-10T06:20:38Z"
      message: kubelet has no disk pressure
      reason: KubeletHasNoDiskPressure
      status: "False"
      type: DiskPressure
    - lastHeartbeatTime: "2027-01-10T06:20:39Z"
      lastTransitionTime: "2027-01-10T06:20:38Z"
      message: kubelet has sufficient PID available
      reason: KubeletHasSufficientPID
      status: "False"
      type: PIDPressure
    - lastHeartbeatTime: "2027-01-10T06:20:39Z"
      lastTransitionTime: "2027-01-10T06:20:38Z"
      message: RouteController created a route
      reason: RouteCreated
      status: "False"
      type: NetworkUnavailable
    daemonEndpoints:
      kubeletEndpoint:
        Port: 0
    nodeInfo:
      architecture: amd64
      bootID: ""
      containerRuntimeVersion: kwok-0.8.0
      kernelVersion: kwok-0.8.0
      kubeProxyVersion: kwok-0.8.0
      kubeletVersion: v1.34.3
      machineID: ""
      operatingSystem: linux
      osImage: ""
      systemUUID: ""
    phase: Running
- apiVersion: v1
  kind: Pod
  metadata:
    annotations:
      example.com/ready-delay: 5s
    creationTimestamp: "2027-01-10T06:20:40Z"
    generateName: checkout-54d8598f55-
    generation: 1
    labels:
      app: checkout
      pod-template-hash: 54d8598f55
    name: checkout-54d8598f55-5nc7j
    namespace: default
    ownerReferences:
    - apiVersion: apps/v1
      blockOwnerDeletion: true
      controller: true
      kind: ReplicaSet
      name: checkout-54d8598f55
      uid: 8cb5da7e-f573-4f50-b7c1-31100339006d
    resourceVersion: "388"
    uid: afb2d86b-a925-4635-9be8-2737ba2b302e
  spec:
    automountServiceAccountToken: false
    containers:
    - image: example.com/checkout:1
      imagePullPolicy: IfNotPresent
      name: checkout
      resources:
        requests:
          cpu: "1"
          memory: 1Gi
      terminationMessagePath: /dev/termination-log
      terminationMessagePolicy: File
    dnsPolicy: ClusterFirst
    enableServiceLinks: true
    nodeName: ip-10-0-3-63.internal
    preemptionPolicy: PreemptLowerPriority
    priority: 1000
    priorityClassName: high
    restartPolicy: Always
    schedulerName: default-scheduler
    securityContext: {}
    serviceAccount: default
    serviceAccountName: default
    terminationGracePeriodSeconds: 30
    tolerations:
    - effect: NoExecute
      key: node.kubernetes.io/not-ready
      operator: Exists
      tolerationSeconds: 300
    - effect: NoExecute
      key: node.kubernetes.io/unreachable
      operator: Exists
      tolerationSeconds: 300
  status:
    conditions:
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:20:46Z"
      status: "True"
      type: Initialized
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:20:46Z"
      status: "True"
      type: Ready
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:20:46Z"
      status: "True"
      type: ContainersReady
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:20:40Z"
      status: "True"
      type: PodScheduled
    containerStatuses:
    - image: example.com/checkout:1
      imageID: ""
      lastState: {}
      name: checkout
      ready: true
      restartCount: 0
      state:
        running:
          startedAt: "2027-01-10T06:20:46Z"
    phase: Running
    podIP: 10.129.0.1
    podIPs:
    - ip: 10.129.0.1
    qosClass: Burstable
    startTime: "2027-01-10T06:20:46Z"
- apiVersion: v1
  kind: Pod
  metadata:
    annotations:
      example.com/ready-delay: 5s
    creationTimestamp: "2027-01-10T06:20:40Z"
    generateName: checkout-54d8598f55-
    generation: 1
    labels:
      app: checkout
      pod-template-hash: 54d8598f55
    name: checkout-54d8598f55-8s896
    namespace: default
    ownerReferences:
    - apiVersion: apps/v1
      blockOwnerDeletion: true
      controller: true
      kind: ReplicaSet
      name: checkout-54d8598f55
      uid: 8cb5da7e-f573-4f50-b7c1-31100339006d
    resourceVersion: "387"
    uid: 6cccdd0a-1bfe-4c0e-89bb-a7b9ce81b405
  spec:
    automountServiceAccountToken: false
    containers:
    - image: example.com/checkout:1
      imagePullPolicy: IfNotPresent
      name: checkout
      resources:
        requests:
          cpu: "1"
          memory: 1Gi
      terminationMessagePath: /dev/termination-log
      terminationMessagePolicy: File
    dnsPolicy: ClusterFirst
    enableServiceLinks: true
    nodeName: ip-10-0-2-40.internal
    preemptionPolicy: PreemptLowerPriority
    priority: 1000
    priorityClassName: high
    restartPolicy: Always
    schedulerName: default-scheduler
    securityContext: {}
    serviceAccount: default
    serviceAccountName: default
    terminationGracePeriodSeconds: 30
    tolerations:
    - effect: NoExecute
      key: node.kubernetes.io/not-ready
      operator: Exists
      tolerationSeconds: 300
    - effect: NoExecute
      key: node.kubernetes.io/unreachable
      operator: Exists
      tolerationSeconds: 300
  status:
    conditions:
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:20:46Z"
      status: "True"
      type: Initialized
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:20:46Z"
      status: "True"
      type: Ready
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:20:46Z"
      status: "True"
      type: ContainersReady
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:20:40Z"
      status: "True"
      type: PodScheduled
    containerStatuses:
    - image: example.com/checkout:1
      imageID: ""
      lastState: {}
      name: checkout
      ready: true
      restartCount: 0
      state:
        running:
          startedAt: "2027-01-10T06:20:46Z"
    phase: Running
    podIP: 10.129.0.2
    podIPs:
    - ip: 10.129.0.2
    qosClass: Burstable
    startTime: "2027-01-10T06:20:46Z"
- apiVersion: v1
  kind: Pod
  metadata:
    annotations:
      example.com/ready-delay: 5s
    creationTimestamp: "2027-01-10T06:20:40Z"
    generateName: checkout-54d8598f55-
    generation: 1
    labels:
      app: checkout
      pod-template-hash: 54d8598f55
    name: checkout-54d8598f55-dmlvc
    namespace: default
    ownerReferences:
    - apiVersion: apps/v1
      blockOwnerDeletion: true
      controller: true
      kind: ReplicaSet
      name: checkout-54d8598f55
      uid: 8cb5da7e-f573-4f50-b7c1-31100339006d
    resourceVersion: "385"
    uid: 14a3e0e2-4da7-42ad-b524-5c2ac8146fed
  spec:
    automountServiceAccountToken: false
    containers:
    - image: example.com/checkout:1
      imagePullPolicy: IfNotPresent
      name: checkout
      resources:
        requests:
          cpu: "1"
          memory: 1Gi
      terminationMessagePath: /dev/termination-log
      terminationMessagePolicy: File
    dnsPolicy: ClusterFirst
    enableServiceLinks: true
    nodeName: ip-10-0-2-109.internal
    preemptionPolicy: PreemptLowerPriority
    priority: 1000
    priorityClassName: high
    restartPolicy: Always
    schedulerName: default-scheduler
    securityContext: {}
    serviceAccount: default
    serviceAccountName: default
    terminationGracePeriodSeconds: 30
    tolerations:
    - effect: NoExecute
      key: node.kubernetes.io/not-ready
      operator: Exists
      tolerationSeconds: 300
    - effect: NoExecute
      key: node.kubernetes.io/unreachable
      operator: Exists
      tolerationSeconds: 300
  status:
    conditions:
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:20:46Z"
      status: "True"
      type: Initialized
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:20:46Z"
      status: "True"
      type: Ready
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:20:46Z"
      status: "True"
      type: ContainersReady
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:20:40Z"
      status: "True"
      type: PodScheduled
    containerStatuses:
    - image: example.com/checkout:1
      imageID: ""
      lastState: {}
      name: checkout
      ready: true
      restartCount: 0
      state:
        running:
          startedAt: "2027-01-10T06:20:46Z"
    phase: Running
    podIP: 10.129.0.3
    podIPs:
    - ip: 10.129.0.3
    qosClass: Burstable
    startTime: "2027-01-10T06:20:46Z"
- apiVersion: v1
  kind: Pod
  metadata:
    annotations:
      example.com/ready-delay: 5s
    creationTimestamp: "2027-01-10T06:20:40Z"
    generateName: checkout-54d8598f55-
    generation: 1
    labels:
      app: checkout
      pod-template-hash: 54d8598f55
    name: checkout-54d8598f55-jlscw
    namespace: default
    ownerReferences:
    - apiVersion: apps/v1
      blockOwnerDeletion: true
      controller: true
      kind: ReplicaSet
      name: checkout-54d8598f55
      uid: 8cb5da7e-f573-4f50-b7c1-31100339006d
    resourceVersion: "386"
    uid: a1d767d0-a37b-4d46-9166-e2e5f54c02e0
  spec:
    automountServiceAccountToken: false
    containers:
    - image: example.com/checkout:1
      imagePullPolicy: IfNotPresent
      name: checkout
      resources:
        requests:
          cpu: "1"
          memory: 1Gi
      terminationMessagePath: /dev/termination-log
      terminationMessagePolicy: File
    dnsPolicy: ClusterFirst
    enableServiceLinks: true
    nodeName: ip-10-0-1-86.internal
    preemptionPolicy: PreemptLowerPriority
    priority: 1000
    priorityClassName: high
    restartPolicy: Always
    schedulerName: default-scheduler
    securityContext: {}
    serviceAccount: default
    serviceAccountName: default
    terminationGracePeriodSeconds: 30
    tolerations:
    - effect: NoExecute
      key: node.kubernetes.io/not-ready
      operator: Exists
      tolerationSeconds: 300
    - effect: NoExecute
      key: node.kubernetes.io/unreachable
      operator: Exists
      tolerationSeconds: 300
  status:
    conditions:
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:20:46Z"
      status: "True"
      type: Initialized
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:20:46Z"
      status: "True"
      type: Ready
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:20:46Z"
      status: "True"
      type: ContainersReady
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:20:40Z"
      status: "True"
      type: PodScheduled
    containerStatuses:
    - image: example.com/checkout:1
      imageID: ""
      lastState: {}
      name: checkout
      ready: true
      restartCount: 0
      state:
        running:
          startedAt: "2027-01-10T06:20:46Z"
    phase: Running
    podIP: 10.129.0.4
    podIPs:
    - ip: 10.129.0.4
    qosClass: Burstable
    startTime: "2027-01-10T06:20:46Z"
- apiVersion: v1
  kind: Pod
  metadata:
    annotations:
      example.com/ready-delay: 5s
    creationTimestamp: "2027-01-10T06:20:40Z"
    generateName: checkout-54d8598f55-
    generation: 1
    labels:
      app: checkout
      pod-template-hash: 54d8598f55
    name: checkout-54d8598f55-rhxd2
    namespace: default
    ownerReferences:
    - apiVersion: apps/v1
      blockOwnerDeletion: true
      controller: true
      kind: ReplicaSet
      name: checkout-54d8598f55
      uid: 8cb5da7e-f573-4f50-b7c1-31100339006d
    resourceVersion: "402"
    uid: f29332fc-b811-4866-921b-61adf7b234b8
  spec:
    automountServiceAccountToken: false
    containers:
    - image: example.com/checkout:1
      imagePullPolicy: IfNotPresent
      name: checkout
      resources:
        requests:
          cpu: "1"
          memory: 1Gi
      terminationMessagePath: /dev/termination-log
      terminationMessagePolicy: File
    dnsPolicy: ClusterFirst
    enableServiceLinks: true
    nodeName: ip-10-0-1-17.internal
    preemptionPolicy: PreemptLowerPriority
    priority: 1000
    priorityClassName: high
    restartPolicy: Always
    schedulerName: default-scheduler
    securityContext: {}
    serviceAccount: default
    serviceAccountName: default
    terminationGracePeriodSeconds: 30
    tolerations:
    - effect: NoExecute
      key: node.kubernetes.io/not-ready
      operator: Exists
      tolerationSeconds: 300
    - effect: NoExecute
      key: node.kubernetes.io/unreachable
      operator: Exists
      tolerationSeconds: 300
  status:
    conditions:
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:20:52Z"
      status: "True"
      type: Initialized
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:20:52Z"
      status: "True"
      type: Ready
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:20:52Z"
      status: "True"
      type: ContainersReady
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:20:40Z"
      status: "True"
      type: PodScheduled
    containerStatuses:
    - image: example.com/checkout:1
      imageID: ""
      lastState: {}
      name: checkout
      ready: true
      restartCount: 0
      state:
        running:
          startedAt: "2027-01-10T06:20:52Z"
    phase: Running
    podIP: 10.128.0.1
    podIPs:
    - ip: 10.128.0.1
    qosClass: Burstable
    startTime: "2027-01-10T06:20:52Z"
- apiVersion: v1
  kind: Pod
  metadata:
    annotations:
      example.com/ready-delay: 5s
    creationTimestamp: "2027-01-10T06:20:40Z"
    generateName: checkout-54d8598f55-
    generation: 1
    labels:
      app: checkout
      pod-template-hash: 54d8598f55
    name: checkout-54d8598f55-wbx7j
    namespace: default
    ownerReferences:
    - apiVersion: apps/v1
      blockOwnerDeletion: true
      controller: true
      kind: ReplicaSet
      name: checkout-54d8598f55
      uid: 8cb5da7e-f573-4f50-b7c1-31100339006d
    resourceVersion: "390"
    uid: c60d35a2-9176-4f8a-9816-7c07c239fa00
  spec:
    automountServiceAccountToken: false
    containers:
    - image: example.com/checkout:1
      imagePullPolicy: IfNotPresent
      name: checkout
      resources:
        requests:
          cpu: "1"
          memory: 1Gi
      terminationMessagePath: /dev/termination-log
      terminationMessagePolicy: File
    dnsPolicy: ClusterFirst
    enableServiceLinks: true
    nodeName: ip-10-0-3-132.internal
    preemptionPolicy: PreemptLowerPriority
    priority: 1000
    priorityClassName: high
    restartPolicy: Always
    schedulerName: default-scheduler
    securityContext: {}
    serviceAccount: default
    serviceAccountName: default
    terminationGracePeriodSeconds: 30
    tolerations:
    - effect: NoExecute
      key: node.kubernetes.io/not-ready
      operator: Exists
      tolerationSeconds: 300
    - effect: NoExecute
      key: node.kubernetes.io/unreachable
      operator: Exists
      tolerationSeconds: 300
  status:
    conditions:
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:20:46Z"
      status: "True"
      type: Initialized
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:20:46Z"
      status: "True"
      type: Ready
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:20:46Z"
      status: "True"
      type: ContainersReady
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:20:40Z"
      status: "True"
      type: PodScheduled
    containerStatuses:
    - image: example.com/checkout:1
      imageID: ""
      lastState: {}
      name: checkout
      ready: true
      restartCount: 0
      state:
        running:
          startedAt: "2027-01-10T06:20:46Z"
    phase: Running
    podIP: 10.129.0.5
    podIPs:
    - ip: 10.129.0.5
    qosClass: Burstable
    startTime: "2027-01-10T06:20:46Z"
- apiVersion: v1
  kind: Pod
  metadata:
    annotations:
      example.com/ready-delay: 10s
    creationTimestamp: "2027-01-10T06:20:40Z"
    generateName: db-
    generation: 1
    labels:
      app: db
      apps.kubernetes.io/pod-index: "0"
      controller-revision-hash: db-7df6dc9cd
      statefulset.kubernetes.io/pod-name: db-0
    name: db-0
    namespace: default
    ownerReferences:
    - apiVersion: apps/v1
      blockOwnerDeletion: true
      controller: true
      kind: StatefulSet
      name: db
      uid: e267db4b-6a80-475a-8ffe-cee79d68765e
    resourceVersion: "406"
    uid: 8b5e2835-85fb-44e3-84ec-59a4b7ee6c93
  spec:
    automountServiceAccountToken: false
    containers:
    - image: example.com/db:1
      imagePullPolicy: IfNotPresent
      name: db
      resources:
        requests:
          cpu: 500m
          memory: 1Gi
      terminationMessagePath: /dev/termination-log
      terminationMessagePolicy: File
    dnsPolicy: ClusterFirst
    enableServiceLinks: true
    hostname: db-0
    nodeName: ip-10-0-2-40.internal
    preemptionPolicy: PreemptLowerPriority
    priority: 1000
    priorityClassName: high
    restartPolicy: Always
    schedulerName: default-scheduler
    securityContext: {}
    serviceAccount: default
    serviceAccountName: default
    subdomain: db
    terminationGracePeriodSeconds: 30
    tolerations:
    - effect: NoExecute
      key: node.kubernetes.io/not-ready
      operator: Exists
      tolerationSeconds: 300
    - effect: NoExecute
      key: node.kubernetes.io/unreachable
      operator: Exists
      tolerationSeconds: 300
    volumes:
    - name: data
      persistentVolumeClaim:
        claimName: data-db-0
  status:
    conditions:
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:20:56Z"
      status: "True"
      type: Initialized
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:20:56Z"
      status: "True"
      type: Ready
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:20:56Z"
      status: "True"
      type: ContainersReady
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:20:41Z"
      status: "True"
      type: PodScheduled
    containerStatuses:
    - image: example.com/db:1
      imageID: ""
      lastState: {}
      name: db
      ready: true
      restartCount: 0
      state:
        running:
          startedAt: "2027-01-10T06:20:56Z"
    phase: Running
    podIP: 10.129.0.6
    podIPs:
    - ip: 10.129.0.6
    qosClass: Burstable
    startTime: "2027-01-10T06:20:56Z"
- apiVersion: v1
  kind: Pod
  metadata:
    annotations:
      example.com/ready-delay: 10s
    creationTimestamp: "2027-01-10T06:20:40Z"
    generateName: db-
    generation: 1
    labels:
      app: db
      apps.kubernetes.io/pod-index: "1"
      controller-revision-hash: db-7df6dc9cd
      statefulset.kubernetes.io/pod-name: db-1
    name: db-1
    namespace: default
    ownerReferences:
    - apiVersion: apps/v1
      blockOwnerDeletion: true
      controller: true
      kind: StatefulSet
      name: db
      uid: e267db4b-6a80-475a-8ffe-cee79d68765e
    resourceVersion: "407"
    uid: 9acfefb9-7a3e-4908-87f8-9c81facef671
  spec:
    automountServiceAccountToken: false
    containers:
    - image: example.com/db:1
      imagePullPolicy: IfNotPresent
      name: db
      resources:
        requests:
          cpu: 500m
          memory: 1Gi
      terminationMessagePath: /dev/termination-log
      terminationMessagePolicy: File
    dnsPolicy: ClusterFirst
    enableServiceLinks: true
    hostname: db-1
    nodeName: ip-10-0-3-132.internal
    preemptionPolicy: PreemptLowerPriority
    priority: 1000
    priorityClassName: high
    restartPolicy: Always
    schedulerName: default-scheduler
    securityContext: {}
    serviceAccount: default
    serviceAccountName: default
    subdomain: db
    terminationGracePeriodSeconds: 30
    tolerations:
    - effect: NoExecute
      key: node.kubernetes.io/not-ready
      operator: Exists
      tolerationSeconds: 300
    - effect: NoExecute
      key: node.kubernetes.io/unreachable
      operator: Exists
      tolerationSeconds: 300
    volumes:
    - name: data
      persistentVolumeClaim:
        claimName: data-db-1
  status:
    conditions:
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:20:56Z"
      status: "True"
      type: Initialized
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:20:56Z"
      status: "True"
      type: Ready
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:20:56Z"
      status: "True"
      type: ContainersReady
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:20:41Z"
      status: "True"
      type: PodScheduled
    containerStatuses:
    - image: example.com/db:1
      imageID: ""
      lastState: {}
      name: db
      ready: true
      restartCount: 0
      state:
        running:
          startedAt: "2027-01-10T06:20:56Z"
    phase: Running
    podIP: 10.129.0.7
    podIPs:
    - ip: 10.129.0.7
    qosClass: Burstable
    startTime: "2027-01-10T06:20:56Z"
- apiVersion: v1
  kind: Pod
  metadata:
    annotations:
      example.com/ready-delay: 10s
    creationTimestamp: "2027-01-10T06:20:40Z"
    generateName: db-
    generation: 1
    labels:
      app: db
      apps.kubernetes.io/pod-index: "2"
      controller-revision-hash: db-7df6dc9cd
      statefulset.kubernetes.io/pod-name: db-2
    name: db-2
    namespace: default
    ownerReferences:
    - apiVersion: apps/v1
      blockOwnerDeletion: true
      controller: true
      kind: StatefulSet
      name: db
      uid: e267db4b-6a80-475a-8ffe-cee79d68765e
    resourceVersion: "412"
    uid: 663a26db-a3bb-4f36-9dc0-04cd4e9095fa
  spec:
    automountServiceAccountToken: false
    containers:
    - image: example.com/db:1
      imagePullPolicy: IfNotPresent
      name: db
      resources:
        requests:
          cpu: 500m
          memory: 1Gi
      terminationMessagePath: /dev/termination-log
      terminationMessagePolicy: File
    dnsPolicy: ClusterFirst
    enableServiceLinks: true
    hostname: db-2
    nodeName: ip-10-0-1-17.internal
    preemptionPolicy: PreemptLowerPriority
    priority: 1000
    priorityClassName: high
    restartPolicy: Always
    schedulerName: default-scheduler
    securityContext: {}
    serviceAccount: default
    serviceAccountName: default
    subdomain: db
    terminationGracePeriodSeconds: 30
    tolerations:
    - effect: NoExecute
      key: node.kubernetes.io/not-ready
      operator: Exists
      tolerationSeconds: 300
    - effect: NoExecute
      key: node.kubernetes.io/unreachable
      operator: Exists
      tolerationSeconds: 300
    volumes:
    - name: data
      persistentVolumeClaim:
        claimName: data-db-2
  status:
    conditions:
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:20:57Z"
      status: "True"
      type: Initialized
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:20:57Z"
      status: "True"
      type: Ready
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:20:57Z"
      status: "True"
      type: ContainersReady
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:20:41Z"
      status: "True"
      type: PodScheduled
    containerStatuses:
    - image: example.com/db:1
      imageID: ""
      lastState: {}
      name: db
      ready: true
      restartCount: 0
      state:
        running:
          startedAt: "2027-01-10T06:20:57Z"
    phase: Running
    podIP: 10.128.0.2
    podIPs:
    - ip: 10.128.0.2
    qosClass: Burstable
    startTime: "2027-01-10T06:20:57Z"
- apiVersion: v1
  kind: Pod
  metadata:
    annotations:
      example.com/ready-delay: 20s
    creationTimestamp: "2027-01-10T06:20:40Z"
    generateName: web-db9bc8f4d-
    generation: 1
    labels:
      app: web
      pod-template-hash: db9bc8f4d
    name: web-db9bc8f4d-476dd
    namespace: default
    ownerReferences:
    - apiVersion: apps/v1
      blockOwnerDeletion: true
      controller: true
      kind: ReplicaSet
      name: web-db9bc8f4d
      uid: 93e31081-84c9-4045-8948-8f4d4cdc352d
    resourceVersion: "422"
    uid: 5f49a659-84d1-40e2-8142-3a7465ceea56
  spec:
    automountServiceAccountToken: false
    containers:
    - image: example.com/web:1
      imagePullPolicy: IfNotPresent
      name: web
      resources:
        requests:
          cpu: "1"
          memory: 1Gi
      terminationMessagePath: /dev/termination-log
      terminationMessagePolicy: File
    dnsPolicy: ClusterFirst
    enableServiceLinks: true
    nodeName: ip-10-0-2-40.internal
    preemptionPolicy: PreemptLowerPriority
    priority: 0
    restartPolicy: Always
    schedulerName: default-scheduler
    securityContext: {}
    serviceAccount: default
    serviceAccountName: default
    terminationGracePeriodSeconds: 30
    tolerations:
    - effect: NoExecute
      key: node.kubernetes.io/not-ready
      operator: Exists
      tolerationSeconds: 300
    - effect: NoExecute
      key: node.kubernetes.io/unreachable
      operator: Exists
      tolerationSeconds: 300
  status:
    conditions:
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:21:01Z"
      status: "True"
      type: Initialized
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:21:01Z"
      status: "True"
      type: Ready
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:21:01Z"
      status: "True"
      type: ContainersReady
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:20:40Z"
      status: "True"
      type: PodScheduled
    containerStatuses:
    - image: example.com/web:1
      imageID: ""
      lastState: {}
      name: web
      ready: true
      restartCount: 0
      state:
        running:
          startedAt: "2027-01-10T06:21:01Z"
    phase: Running
    podIP: 10.129.0.8
    podIPs:
    - ip: 10.129.0.8
    qosClass: Burstable
    startTime: "2027-01-10T06:21:01Z"
- apiVersion: v1
  kind: Pod
  metadata:
    annotations:
      example.com/ready-delay: 20s
    creationTimestamp: "2027-01-10T06:20:40Z"
    generateName: web-db9bc8f4d-
    generation: 1
    labels:
      app: web
      pod-template-hash: db9bc8f4d
    name: web-db9bc8f4d-492f8
    namespace: default
    ownerReferences:
    - apiVersion: apps/v1
      blockOwnerDeletion: true
      controller: true
      kind: ReplicaSet
      name: web-db9bc8f4d
      uid: 93e31081-84c9-4045-8948-8f4d4cdc352d
    resourceVersion: "423"
    uid: 3c607072-f75d-4c16-ac75-f84cf2a3e2e3
  spec:
    automountServiceAccountToken: false
    containers:
    - image: example.com/web:1
      imagePullPolicy: IfNotPresent
      name: web
      resources:
        requests:
          cpu: "1"
          memory: 1Gi
      terminationMessagePath: /dev/termination-log
      terminationMessagePolicy: File
    dnsPolicy: ClusterFirst
    enableServiceLinks: true
    nodeName: ip-10-0-2-109.internal
    preemptionPolicy: PreemptLowerPriority
    priority: 0
    restartPolicy: Always
    schedulerName: default-scheduler
    securityContext: {}
    serviceAccount: default
    serviceAccountName: default
    terminationGracePeriodSeconds: 30
    tolerations:
    - effect: NoExecute
      key: node.kubernetes.io/not-ready
      operator: Exists
      tolerationSeconds: 300
    - effect: NoExecute
      key: node.kubernetes.io/unreachable
      operator: Exists
      tolerationSeconds: 300
  status:
    conditions:
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:21:01Z"
      status: "True"
      type: Initialized
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:21:01Z"
      status: "True"
      type: Ready
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:21:01Z"
      status: "True"
      type: ContainersReady
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:20:40Z"
      status: "True"
      type: PodScheduled
    containerStatuses:
    - image: example.com/web:1
      imageID: ""
      lastState: {}
      name: web
      ready: true
      restartCount: 0
      state:
        running:
          startedAt: "2027-01-10T06:21:01Z"
    phase: Running
    podIP: 10.129.0.9
    podIPs:
    - ip: 10.129.0.9
    qosClass: Burstable
    startTime: "2027-01-10T06:21:01Z"
- apiVersion: v1
  kind: Pod
  metadata:
    annotations:
      example.com/ready-delay: 20s
    creationTimestamp: "2027-01-10T06:20:40Z"
    generateName: web-db9bc8f4d-
    generation: 1
    labels:
      app: web
      pod-template-hash: db9bc8f4d
    name: web-db9bc8f4d-6sstx
    namespace: default
    ownerReferences:
    - apiVersion: apps/v1
      blockOwnerDeletion: true
      controller: true
      kind: ReplicaSet
      name: web-db9bc8f4d
      uid: 93e31081-84c9-4045-8948-8f4d4cdc352d
    resourceVersion: "441"
    uid: f08163b8-1695-4850-a458-3d3bb8b2b290
  spec:
    automountServiceAccountToken: false
    containers:
    - image: example.com/web:1
      imagePullPolicy: IfNotPresent
      name: web
      resources:
        requests:
          cpu: "1"
          memory: 1Gi
      terminationMessagePath: /dev/termination-log
      terminationMessagePolicy: File
    dnsPolicy: ClusterFirst
    enableServiceLinks: true
    nodeName: ip-10-0-1-17.internal
    preemptionPolicy: PreemptLowerPriority
    priority: 0
    restartPolicy: Always
    schedulerName: default-scheduler
    securityContext: {}
    serviceAccount: default
    serviceAccountName: default
    terminationGracePeriodSeconds: 30
    tolerations:
    - effect: NoExecute
      key: node.kubernetes.io/not-ready
      operator: Exists
      tolerationSeconds: 300
    - effect: NoExecute
      key: node.kubernetes.io/unreachable
      operator: Exists
      tolerationSeconds: 300
  status:
    conditions:
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:21:07Z"
      status: "True"
      type: Initialized
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:21:07Z"
      status: "True"
      type: Ready
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:21:07Z"
      status: "True"
      type: ContainersReady
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:20:40Z"
      status: "True"
      type: PodScheduled
    containerStatuses:
    - image: example.com/web:1
      imageID: ""
      lastState: {}
      name: web
      ready: true
      restartCount: 0
      state:
        running:
          startedAt: "2027-01-10T06:21:07Z"
    phase: Running
    podIP: 10.128.0.3
    podIPs:
    - ip: 10.128.0.3
    qosClass: Burstable
    startTime: "2027-01-10T06:21:07Z"
- apiVersion: v1
  kind: Pod
  metadata:
    annotations:
      example.com/ready-delay: 20s
    creationTimestamp: "2027-01-10T06:20:40Z"
    generateName: web-db9bc8f4d-
    generation: 1
    labels:
      app: web
      pod-template-hash: db9bc8f4d
    name: web-db9bc8f4d-78t5j
    namespace: default
    ownerReferences:
    - apiVersion: apps/v1
      blockOwnerDeletion: true
      controller: true
      kind: ReplicaSet
      name: web-db9bc8f4d
      uid: 93e31081-84c9-4045-8948-8f4d4cdc352d
    resourceVersion: "421"
    uid: 39a5b855-2cb7-4a24-8e67-cb60b88b9c14
  spec:
    automountServiceAccountToken: false
    containers:
    - image: example.com/web:1
      imagePullPolicy: IfNotPresent
      name: web
      resources:
        requests:
          cpu: "1"
          memory: 1Gi
      terminationMessagePath: /dev/termination-log
      terminationMessagePolicy: File
    dnsPolicy: ClusterFirst
    enableServiceLinks: true
    nodeName: ip-10-0-3-63.internal
    preemptionPolicy: PreemptLowerPriority
    priority: 0
    restartPolicy: Always
    schedulerName: default-scheduler
    securityContext: {}
    serviceAccount: default
    serviceAccountName: default
    terminationGracePeriodSeconds: 30
    tolerations:
    - effect: NoExecute
      key: node.kubernetes.io/not-ready
      operator: Exists
      tolerationSeconds: 300
    - effect: NoExecute
      key: node.kubernetes.io/unreachable
      operator: Exists
      tolerationSeconds: 300
  status:
    conditions:
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:21:01Z"
      status: "True"
      type: Initialized
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:21:01Z"
      status: "True"
      type: Ready
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:21:01Z"
      status: "True"
      type: ContainersReady
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:20:40Z"
      status: "True"
      type: PodScheduled
    containerStatuses:
    - image: example.com/web:1
      imageID: ""
      lastState: {}
      name: web
      ready: true
      restartCount: 0
      state:
        running:
          startedAt: "2027-01-10T06:21:01Z"
    phase: Running
    podIP: 10.129.0.10
    podIPs:
    - ip: 10.129.0.10
    qosClass: Burstable
    startTime: "2027-01-10T06:21:01Z"
- apiVersion: v1
  kind: Pod
  metadata:
    annotations:
      example.com/ready-delay: 20s
    creationTimestamp: "2027-01-10T06:20:40Z"
    generateName: web-db9bc8f4d-
    generation: 1
    labels:
      app: web
      pod-template-hash: db9bc8f4d
    name: web-db9bc8f4d-fs8m5
    namespace: default
    ownerReferences:
    - apiVersion: apps/v1
      blockOwnerDeletion: true
      controller: true
      kind: ReplicaSet
      name: web-db9bc8f4d
      uid: 93e31081-84c9-4045-8948-8f4d4cdc352d
    resourceVersion: "426"
    uid: 9caddf82-18c5-4291-889b-8f695240847a
  spec:
    automountServiceAccountToken: false
    containers:
    - image: example.com/web:1
      imagePullPolicy: IfNotPresent
      name: web
      resources:
        requests:
          cpu: "1"
          memory: 1Gi
      terminationMessagePath: /dev/termination-log
      terminationMessagePolicy: File
    dnsPolicy: ClusterFirst
    enableServiceLinks: true
    nodeName: ip-10-0-2-40.internal
    preemptionPolicy: PreemptLowerPriority
    priority: 0
    restartPolicy: Always
    schedulerName: default-scheduler
    securityContext: {}
    serviceAccount: default
    serviceAccountName: default
    terminationGracePeriodSeconds: 30
    tolerations:
    - effect: NoExecute
      key: node.kubernetes.io/not-ready
      operator: Exists
      tolerationSeconds: 300
    - effect: NoExecute
      key: node.kubernetes.io/unreachable
      operator: Exists
      tolerationSeconds: 300
  status:
    conditions:
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:21:01Z"
      status: "True"
      type: Initialized
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:21:01Z"
      status: "True"
      type: Ready
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:21:01Z"
      status: "True"
      type: ContainersReady
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:20:40Z"
      status: "True"
      type: PodScheduled
    containerStatuses:
    - image: example.com/web:1
      imageID: ""
      lastState: {}
      name: web
      ready: true
      restartCount: 0
      state:
        running:
          startedAt: "2027-01-10T06:21:01Z"
    phase: Running
    podIP: 10.129.0.11
    podIPs:
    - ip: 10.129.0.11
    qosClass: Burstable
    startTime: "2027-01-10T06:21:01Z"
- apiVersion: v1
  kind: Pod
  metadata:
    annotations:
      example.com/ready-delay: 20s
    creationTimestamp: "2027-01-10T06:20:40Z"
    generateName: web-db9bc8f4d-
    generation: 1
    labels:
      app: web
      pod-template-hash: db9bc8f4d
    name: web-db9bc8f4d-jc5sw
    namespace: default
    ownerReferences:
    - apiVersion: apps/v1
      blockOwnerDeletion: true
      controller: true
      kind: ReplicaSet
      name: web-db9bc8f4d
      uid: 93e31081-84c9-4045-8948-8f4d4cdc352d
    resourceVersion: "425"
    uid: 4427ef23-29b1-4dd5-91fd-18473f3ba3e6
  spec:
    automountServiceAccountToken: false
    containers:
    - image: example.com/web:1
      imagePullPolicy: IfNotPresent
      name: web
      resources:
        requests:
          cpu: "1"
          memory: 1Gi
      terminationMessagePath: /dev/termination-log
      terminationMessagePolicy: File
    dnsPolicy: ClusterFirst
    enableServiceLinks: true
    nodeName: ip-10-0-3-132.internal
    preemptionPolicy: PreemptLowerPriority
    priority: 0
    restartPolicy: Always
    schedulerName: default-scheduler
    securityContext: {}
    serviceAccount: default
    serviceAccountName: default
    terminationGracePeriodSeconds: 30
    tolerations:
    - effect: NoExecute
      key: node.kubernetes.io/not-ready
      operator: Exists
      tolerationSeconds: 300
    - effect: NoExecute
      key: node.kubernetes.io/unreachable
      operator: Exists
      tolerationSeconds: 300
  status:
    conditions:
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:21:01Z"
      status: "True"
      type: Initialized
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:21:01Z"
      status: "True"
      type: Ready
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:21:01Z"
      status: "True"
      type: ContainersReady
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:20:40Z"
      status: "True"
      type: PodScheduled
    containerStatuses:
    - image: example.com/web:1
      imageID: ""
      lastState: {}
      name: web
      ready: true
      restartCount: 0
      state:
        running:
          startedAt: "2027-01-10T06:21:01Z"
    phase: Running
    podIP: 10.129.0.12
    podIPs:
    - ip: 10.129.0.12
    qosClass: Burstable
    startTime: "2027-01-10T06:21:01Z"
- apiVersion: v1
  kind: Pod
  metadata:
    annotations:
      example.com/ready-delay: 20s
    creationTimestamp: "2027-01-10T06:20:40Z"
    generateName: web-db9bc8f4d-
    generation: 1
    labels:
      app: web
      pod-template-hash: db9bc8f4d
    name: web-db9bc8f4d-lnwm2
    namespace: default
    ownerReferences:
    - apiVersion: apps/v1
      blockOwnerDeletion: true
      controller: true
      kind: ReplicaSet
      name: web-db9bc8f4d
      uid: 93e31081-84c9-4045-8948-8f4d4cdc352d
    resourceVersion: "429"
    uid: 63da3e5f-ca15-4a87-944b-2f5014bdd5d3
  spec:
    automountServiceAccountToken: false
    containers:
    - image: example.com/web:1
      imagePullPolicy: IfNotPresent
      name: web
      resources:
        requests:
          cpu: "1"
          memory: 1Gi
      terminationMessagePath: /dev/termination-log
      terminationMessagePolicy: File
    dnsPolicy: ClusterFirst
    enableServiceLinks: true
    nodeName: ip-10-0-3-132.internal
    preemptionPolicy: PreemptLowerPriority
    priority: 0
    restartPolicy: Always
    schedulerName: default-scheduler
    securityContext: {}
    serviceAccount: default
    serviceAccountName: default
    terminationGracePeriodSeconds: 30
    tolerations:
    - effect: NoExecute
      key: node.kubernetes.io/not-ready
      operator: Exists
      tolerationSeconds: 300
    - effect: NoExecute
      key: node.kubernetes.io/unreachable
      operator: Exists
      tolerationSeconds: 300
  status:
    conditions:
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:21:01Z"
      status: "True"
      type: Initialized
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:21:01Z"
      status: "True"
      type: Ready
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:21:01Z"
      status: "True"
      type: ContainersReady
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:20:40Z"
      status: "True"
      type: PodScheduled
    containerStatuses:
    - image: example.com/web:1
      imageID: ""
      lastState: {}
      name: web
      ready: true
      restartCount: 0
      state:
        running:
          startedAt: "2027-01-10T06:21:01Z"
    phase: Running
    podIP: 10.129.0.13
    podIPs:
    - ip: 10.129.0.13
    qosClass: Burstable
    startTime: "2027-01-10T06:21:01Z"
- apiVersion: v1
  kind: Pod
  metadata:
    annotations:
      example.com/ready-delay: 20s
    creationTimestamp: "2027-01-10T06:20:40Z"
    generateName: web-db9bc8f4d-
    generation: 1
    labels:
      app: web
      pod-template-hash: db9bc8f4d
    name: web-db9bc8f4d-qc6b2
    namespace: default
    ownerReferences:
    - apiVersion: apps/v1
      blockOwnerDeletion: true
      controller: true
      kind: ReplicaSet
      name: web-db9bc8f4d
      uid: 93e31081-84c9-4045-8948-8f4d4cdc352d
    resourceVersion: "428"
    uid: 1a739d24-239e-41f8-aa28-85b7461c7856
  spec:
    automountServiceAccountToken: false
    containers:
    - image: example.com/web:1
      imagePullPolicy: IfNotPresent
      name: web
      resources:
        requests:
          cpu: "1"
          memory: 1Gi
      terminationMessagePath: /dev/termination-log
      terminationMessagePolicy: File
    dnsPolicy: ClusterFirst
    enableServiceLinks: true
    nodeName: ip-10-0-1-86.internal
    preemptionPolicy: PreemptLowerPriority
    priority: 0
    restartPolicy: Always
    schedulerName: default-scheduler
    securityContext: {}
    serviceAccount: default
    serviceAccountName: default
    terminationGracePeriodSeconds: 30
    tolerations:
    - effect: NoExecute
      key: node.kubernetes.io/not-ready
      operator: Exists
      tolerationSeconds: 300
    - effect: NoExecute
      key: node.kubernetes.io/unreachable
      operator: Exists
      tolerationSeconds: 300
  status:
    conditions:
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:21:01Z"
      status: "True"
      type: Initialized
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:21:01Z"
      status: "True"
      type: Ready
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:21:01Z"
      status: "True"
      type: ContainersReady
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:20:40Z"
      status: "True"
      type: PodScheduled
    containerStatuses:
    - image: example.com/web:1
      imageID: ""
      lastState: {}
      name: web
      ready: true
      restartCount: 0
      state:
        running:
          startedAt: "2027-01-10T06:21:01Z"
    phase: Running
    podIP: 10.129.0.14
    podIPs:
    - ip: 10.129.0.14
    qosClass: Burstable
    startTime: "2027-01-10T06:21:01Z"
- apiVersion: v1
  kind: Pod
  metadata:
    annotations:
      example.com/ready-delay: 20s
    creationTimestamp: "2027-01-10T06:20:40Z"
    generateName: web-db9bc8f4d-
    generation: 1
    labels:
      app: web
      pod-template-hash: db9bc8f4d
    name: web-db9bc8f4d-s4vtr
    namespace: default
    ownerReferences:
    - apiVersion: apps/v1
      blockOwnerDeletion: true
      controller: true
      kind: ReplicaSet
      name: web-db9bc8f4d
      uid: 93e31081-84c9-4045-8948-8f4d4cdc352d
    resourceVersion: "432"
    uid: 03c4be9b-4e55-4011-8b28-1e1df8deefc1
  spec:
    automountServiceAccountToken: false
    containers:
    - image: example.com/web:1
      imagePullPolicy: IfNotPresent
      name: web
      resources:
        requests:
          cpu: "1"
          memory: 1Gi
      terminationMessagePath: /dev/termination-log
      terminationMessagePolicy: File
    dnsPolicy: ClusterFirst
    enableServiceLinks: true
    nodeName: ip-10-0-3-63.internal
    preemptionPolicy: PreemptLowerPriority
    priority: 0
    restartPolicy: Always
    schedulerName: default-scheduler
    securityContext: {}
    serviceAccount: default
    serviceAccountName: default
    terminationGracePeriodSeconds: 30
    tolerations:
    - effect: NoExecute
      key: node.kubernetes.io/not-ready
      operator: Exists
      tolerationSeconds: 300
    - effect: NoExecute
      key: node.kubernetes.io/unreachable
      operator: Exists
      tolerationSeconds: 300
  status:
    conditions:
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:21:01Z"
      status: "True"
      type: Initialized
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:21:01Z"
      status: "True"
      type: Ready
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:21:01Z"
      status: "True"
      type: ContainersReady
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:20:40Z"
      status: "True"
      type: PodScheduled
    containerStatuses:
    - image: example.com/web:1
      imageID: ""
      lastState: {}
      name: web
      ready: true
      restartCount: 0
      state:
        running:
          startedAt: "2027-01-10T06:21:01Z"
    phase: Running
    podIP: 10.129.0.15
    podIPs:
    - ip: 10.129.0.15
    qosClass: Burstable
    startTime: "2027-01-10T06:21:01Z"
- apiVersion: v1
  kind: Pod
  metadata:
    annotations:
      example.com/ready-delay: 20s
    creationTimestamp: "2027-01-10T06:20:40Z"
    generateName: web-db9bc8f4d-
    generation: 1
    labels:
      app: web
      pod-template-hash: db9bc8f4d
    name: web-db9bc8f4d-tt6hr
    namespace: default
    ownerReferences:
    - apiVersion: apps/v1
      blockOwnerDeletion: true
      controller: true
      kind: ReplicaSet
      name: web-db9bc8f4d
      uid: 93e31081-84c9-4045-8948-8f4d4cdc352d
    resourceVersion: "442"
    uid: a100a80e-79eb-4645-b6bc-16f89381ac92
  spec:
    automountServiceAccountToken: false
    containers:
    - image: example.com/web:1
      imagePullPolicy: IfNotPresent
      name: web
      resources:
        requests:
          cpu: "1"
          memory: 1Gi
      terminationMessagePath: /dev/termination-log
      terminationMessagePolicy: File
    dnsPolicy: ClusterFirst
    enableServiceLinks: true
    nodeName: ip-10-0-1-17.internal
    preemptionPolicy: PreemptLowerPriority
    priority: 0
    restartPolicy: Always
    schedulerName: default-scheduler
    securityContext: {}
    serviceAccount: default
    serviceAccountName: default
    terminationGracePeriodSeconds: 30
    tolerations:
    - effect: NoExecute
      key: node.kubernetes.io/not-ready
      operator: Exists
      tolerationSeconds: 300
    - effect: NoExecute
      key: node.kubernetes.io/unreachable
      operator: Exists
      tolerationSeconds: 300
  status:
    conditions:
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:21:07Z"
      status: "True"
      type: Initialized
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:21:07Z"
      status: "True"
      type: Ready
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:21:07Z"
      status: "True"
      type: ContainersReady
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:20:40Z"
      status: "True"
      type: PodScheduled
    containerStatuses:
    - image: example.com/web:1
      imageID: ""
      lastState: {}
      name: web
      ready: true
      restartCount: 0
      state:
        running:
          startedAt: "2027-01-10T06:21:07Z"
    phase: Running
    podIP: 10.128.0.4
    podIPs:
    - ip: 10.128.0.4
    qosClass: Burstable
    startTime: "2027-01-10T06:21:07Z"
- apiVersion: v1
  kind: Pod
  metadata:
    annotations:
      example.com/ready-delay: 20s
    creationTimestamp: "2027-01-10T06:20:40Z"
    generateName: web-db9bc8f4d-
    generation: 1
    labels:
      app: web
      pod-template-hash: db9bc8f4d
    name: web-db9bc8f4d-wjrlj
    namespace: default
    ownerReferences:
    - apiVersion: apps/v1
      blockOwnerDeletion: true
      controller: true
      kind: ReplicaSet
      name: web-db9bc8f4d
      uid: 93e31081-84c9-4045-8948-8f4d4cdc352d
    resourceVersion: "433"
    uid: 86e027c5-4346-4d7e-8dbc-41d47e1b089e
  spec:
    automountServiceAccountToken: false
    containers:
    - image: example.com/web:1
      imagePullPolicy: IfNotPresent
      name: web
      resources:
        requests:
          cpu: "1"
          memory: 1Gi
      terminationMessagePath: /dev/termination-log
      terminationMessagePolicy: File
    dnsPolicy: ClusterFirst
    enableServiceLinks: true
    nodeName: ip-10-0-2-109.internal
    preemptionPolicy: PreemptLowerPriority
    priority: 0
    restartPolicy: Always
    schedulerName: default-scheduler
    securityContext: {}
    serviceAccount: default
    serviceAccountName: default
    terminationGracePeriodSeconds: 30
    tolerations:
    - effect: NoExecute
      key: node.kubernetes.io/not-ready
      operator: Exists
      tolerationSeconds: 300
    - effect: NoExecute
      key: node.kubernetes.io/unreachable
      operator: Exists
      tolerationSeconds: 300
  status:
    conditions:
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:21:01Z"
      status: "True"
      type: Initialized
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:21:01Z"
      status: "True"
      type: Ready
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:21:01Z"
      status: "True"
      type: ContainersReady
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:20:40Z"
      status: "True"
      type: PodScheduled
    containerStatuses:
    - image: example.com/web:1
      imageID: ""
      lastState: {}
      name: web
      ready: true
      restartCount: 0
      state:
        running:
          startedAt: "2027-01-10T06:21:01Z"
    phase: Running
    podIP: 10.129.0.16
    podIPs:
    - ip: 10.129.0.16
    qosClass: Burstable
    startTime: "2027-01-10T06:21:01Z"
- apiVersion: v1
  kind: Pod
  metadata:
    annotations:
      example.com/ready-delay: 20s
    creationTimestamp: "2027-01-10T06:20:40Z"
    generateName: web-db9bc8f4d-
    generation: 1
    labels:
      app: web
      pod-template-hash: db9bc8f4d
    name: web-db9bc8f4d-wn7mc
    namespace: default
    ownerReferences:
    - apiVersion: apps/v1
      blockOwnerDeletion: true
      controller: true
      kind: ReplicaSet
      name: web-db9bc8f4d
      uid: 93e31081-84c9-4045-8948-8f4d4cdc352d
    resourceVersion: "431"
    uid: 3e98776c-7aa5-41ba-b95b-14d0d9b1c3a7
  spec:
    automountServiceAccountToken: false
    containers:
    - image: example.com/web:1
      imagePullPolicy: IfNotPresent
      name: web
      resources:
        requests:
          cpu: "1"
          memory: 1Gi
      terminationMessagePath: /dev/termination-log
      terminationMessagePolicy: File
    dnsPolicy: ClusterFirst
    enableServiceLinks: true
    nodeName: ip-10-0-1-86.internal
    preemptionPolicy: PreemptLowerPriority
    priority: 0
    restartPolicy: Always
    schedulerName: default-scheduler
    securityContext: {}
    serviceAccount: default
    serviceAccountName: default
    terminationGracePeriodSeconds: 30
    tolerations:
    - effect: NoExecute
      key: node.kubernetes.io/not-ready
      operator: Exists
      tolerationSeconds: 300
    - effect: NoExecute
      key: node.kubernetes.io/unreachable
      operator: Exists
      tolerationSeconds: 300
  status:
    conditions:
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:21:01Z"
      status: "True"
      type: Initialized
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:21:01Z"
      status: "True"
      type: Ready
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:21:01Z"
      status: "True"
      type: ContainersReady
    - lastProbeTime: null
      lastTransitionTime: "2027-01-10T06:20:40Z"
      status: "True"
      type: PodScheduled
    containerStatuses:
    - image: example.com/web:1
      imageID: ""
      lastState: {}
      name: web
      ready: true
      restartCount: 0
      state:
        running:
          startedAt: "2027-01-10T06:21:01Z"
    phase: Running
    podIP: 10.129.0.17
    podIPs:
    - ip: 10.129.0.17
    qosClass: Burstable
    startTime: "2027-01-10T06:21:01Z"
- apiVersion: v1
  kind: Service
  metadata:
    creationTimestamp: "2027-01-10T06:20:37Z"
    labels:
      component: apiserver
      provider: kubernetes
    name: kubernetes
    namespace: default
    resourceVersion: "198"
    uid: 98e270f2-9ff8-4914-bf8d-74d3f1ed8ed4
  spec:
    clusterIP: 10.0.0.1
    clusterIPs:
    - 10.0.0.1
    internalTrafficPolicy: Cluster
    ipFamilies:
    - IPv4
    ipFamilyPolicy: SingleStack
    ports:
    - name: https
      port: 443
      protocol: TCP
      targetPort: 33032
    sessionAffinity: None
    type: ClusterIP
  status:
    loadBalancer: {}
- apiVersion: apps/v1
  kind: Deployment
  metadata:
    annotations:
      deployment.kubernetes.io/revision: "1"
    creationTimestamp: "2027-01-10T06:20:40Z"
    generation: 1
    name: checkout
    namespace: default
    resourceVersion: "404"
    uid: fc394c80-b955-4235-b120-e713dbf1b113
  spec:
    progressDeadlineSeconds: 600
    replicas: 6
    revisionHistoryLimit: 10
    selector:
      matchLabels:
        app: checkout
    strategy:
      rollingUpdate:
        maxSurge: 25%
        maxUnavailable: 25%
      type: RollingUpdate
    template:
      metadata:
        annotations:
          example.com/ready-delay: 5s
        labels:
          app: checkout
      spec:
        automountServiceAccountToken: false
        containers:
        - image: example.com/checkout:1
          imagePullPolicy: IfNotPresent
          name: checkout
          resources:
            requests:
              cpu: "1"
              memory: 1Gi
          terminationMessagePath: /dev/termination-log
          terminationMessagePolicy: File
        dnsPolicy: ClusterFirst
        priorityClassName: high
        restartPolicy: Always
        schedulerName: default-scheduler
        securityContext: {}
        terminationGracePeriodSeconds: 30
  status:
    availableReplicas: 6
    conditions:
    - lastTransitionTime: "2027-01-10T06:20:46Z"
      lastUpdateTime: "2027-01-10T06:20:46Z"
      message: Deployment has minimum availability.
      reason: MinimumReplicasAvailable
      status: "True"
      type: Available
    - lastTransitionTime: "2027-01-10T06:20:40Z"
      lastUpdateTime: "2027-01-10T06:20:52Z"
      message: ReplicaSet "checkout-54d8598f55" has successfully progressed.
      reason: NewReplicaSetAvailable
      status: "True"
      type: Progressing
    observedGeneration: 1
    readyReplicas: 6
    replicas: 6
    updatedReplicas: 6
- apiVersion: apps/v1
  kind: Deployment
  metadata:
    annotations:
      deployment.kubernetes.io/revision: "1"
    creationTimestamp: "2027-01-10T06:20:40Z"
    generation: 1
    name: web
    namespace: default
    resourceVersion: "446"
    uid: 8b123b22-5e35-4f71-8fe2-a764f21952df
  spec:
    progressDeadlineSeconds: 600
    replicas: 12
    revisionHistoryLimit: 10
    selector:
      matchLabels:
        app: web
    strategy:
      rollingUpdate:
        maxSurge: 25%
        maxUnavailable: 25%
      type: RollingUpdate
    template:
      metadata:
        annotations:
          example.com/ready-delay: 20s
        labels:
          app: web
      spec:
        automountServiceAccountToken: false
        containers:
        - image: example.com/web:1
          imagePullPolicy: IfNotPresent
          name: web
          resources:
            requests:
              cpu: "1"
              memory: 1Gi
          terminationMessagePath: /dev/termination-log
          terminationMessagePolicy: File
        dnsPolicy: ClusterFirst
        restartPolicy: Always
        schedulerName: default-scheduler
        securityContext: {}
        terminationGracePeriodSeconds: 30
  status:
    availableReplicas: 12
    conditions:
    - lastTransitionTime: "2027-01-10T06:21:01Z"
      lastUpdateTime: "2027-01-10T06:21:01Z"
      message: Deployment has minimum availability.
      reason: MinimumReplicasAvailable
      status: "True"
      type: Available
    - lastTransitionTime: "2027-01-10T06:20:40Z"
      lastUpdateTime: "2027-01-10T06:21:07Z"
      message: ReplicaSet "web-db9bc8f4d" has successfully progressed.
      reason: NewReplicaSetAvailable
      status: "True"
      type: Progressing
    observedGeneration: 1
    readyReplicas: 12
    replicas: 12
    updatedReplicas: 12
- apiVersion: apps/v1
  kind: ReplicaSet
  metadata:
    annotations:
      deployment.kubernetes.io/desired-replicas: "6"
      deployment.kubernetes.io/max-replicas: "8"
      deployment.kubernetes.io/revision: "1"
    creationTimestamp: "2027-01-10T06:20:40Z"
    generation: 1
    labels:
      app: checkout
      pod-template-hash: 54d8598f55
    name: checkout-54d8598f55
    namespace: default
    ownerReferences:
    - apiVersion: apps/v1
      blockOwnerDeletion: true
      controller: true
      kind: Deployment
      name: checkout
      uid: fc394c80-b955-4235-b120-e713dbf1b113
    resourceVersion: "403"
    uid: 8cb5da7e-f573-4f50-b7c1-31100339006d
  spec:
    replicas: 6
    selector:
      matchLabels:
        app: checkout
        pod-template-hash: 54d8598f55
    template:
      metadata:
        annotations:
          example.com/ready-delay: 5s
        labels:
          app: checkout
          pod-template-hash: 54d8598f55
      spec:
        automountServiceAccountToken: false
        containers:
        - image: example.com/checkout:1
          imagePullPolicy: IfNotPresent
          name: checkout
          resources:
            requests:
              cpu: "1"
              memory: 1Gi
          terminationMessagePath: /dev/termination-log
          terminationMessagePolicy: File
        dnsPolicy: ClusterFirst
        priorityClassName: high
        restartPolicy: Always
        schedulerName: default-scheduler
        securityContext: {}
        terminationGracePeriodSeconds: 30
  status:
    availableReplicas: 6
    fullyLabeledReplicas: 6
    observedGeneration: 1
    readyReplicas: 6
    replicas: 6
- apiVersion: apps/v1
  kind: ReplicaSet
  metadata:
    annotations:
      deployment.kubernetes.io/desired-replicas: "12"
      deployment.kubernetes.io/max-replicas: "15"
      deployment.kubernetes.io/revision: "1"
    creationTimestamp: "2027-01-10T06:20:40Z"
    generation: 1
    labels:
      app: web
      pod-template-hash: db9bc8f4d
    name: web-db9bc8f4d
    namespace: default
    ownerReferences:
    - apiVersion: apps/v1
      blockOwnerDeletion: true
      controller: true
      kind: Deployment
      name: web
      uid: 8b123b22-5e35-4f71-8fe2-a764f21952df
    resourceVersion: "444"
    uid: 93e31081-84c9-4045-8948-8f4d4cdc352d
  spec:
    replicas: 12
    selector:
      matchLabels:
        app: web
        pod-template-hash: db9bc8f4d
    template:
      metadata:
        annotations:
          example.com/ready-delay: 20s
        labels:
          app: web
          pod-template-hash: db9bc8f4d
      spec:
        automountServiceAccountToken: false
        containers:
        - image: example.com/web:1
          imagePullPolicy: IfNotPresent
          name: web
          resources:
            requests:
              cpu: "1"
              memory: 1Gi
          terminationMessagePath: /dev/termination-log
          terminationMessagePolicy: File
        dnsPolicy: ClusterFirst
        restartPolicy: Always
        schedulerName: default-scheduler
        securityContext: {}
        terminationGracePeriodSeconds: 30
  status:
    availableReplicas: 12
    fullyLabeledReplicas: 12
    observedGeneration: 1
    readyReplicas: 12
    replicas: 12
- apiVersion: apps/v1
  kind: StatefulSet
  metadata:
    creationTimestamp: "2027-01-10T06:20:39Z"
    generation: 1
    name: db
    namespace: default
    resourceVersion: "414"
    uid: e267db4b-6a80-475a-8ffe-cee79d68765e
  spec:
    persistentVolumeClaimRetentionPolicy:
      whenDeleted: Retain
      whenScaled: Retain
    podManagementPolicy: Parallel
    replicas: 3
    revisionHistoryLimit: 10
    selector:
      matchLabels:
        app: db
    serviceName: db
    template:
      metadata:
        annotations:
          example.com/ready-delay: 10s
        labels:
          app: db
      spec:
        automountServiceAccountToken: false
        containers:
        - image: example.com/db:1
          imagePullPolicy: IfNotPresent
          name: db
          resources:
            requests:
              cpu: 500m
              memory: 1Gi
          terminationMessagePath: /dev/termination-log
          terminationMessagePolicy: File
        dnsPolicy: ClusterFirst
        priorityClassName: high
        restartPolicy: Always
        schedulerName: default-scheduler
        securityContext: {}
        terminationGracePeriodSeconds: 30
    updateStrategy:
      rollingUpdate:
        partition: 0
      type: RollingUpdate
    volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes:
        - ReadWriteOnce
        resources:
          requests:
            storage: 10Gi
        storageClassName: disk
        volumeMode: Filesystem
      status:
        phase: Pending
  status:
    availableReplicas: 3
    collisionCount: 0
    currentReplicas: 3
    currentRevision: db-7df6dc9cd
    observedGeneration: 1
    readyReplicas: 3
    replicas: 3
    updateRevision: db-7df6dc9cd
    updatedReplicas: 3
- apiVersion: policy/v1
  kind: PodDisruptionBudget
  metadata:
    creationTimestamp: "2027-01-10T06:20:40Z"
    generation: 1
    name: db
    namespace: default
    resourceVersion: "413"
    uid: 6c215af7-15a4-49f4-b0c7-7343f94804ad
  spec:
    maxUnavailable: 1
    selector:
      matchLabels:
        app: db
  status:
    conditions:
    - lastTransitionTime: "2027-01-10T06:20:57Z"
      message: ""
      observedGeneration: 1
      reason: SufficientPods
      status: "True"
      type: DisruptionAllowed
    currentHealthy: 3
    desiredHealthy: 2
    disruptionsAllowed: 1
    expectedPods: 3
    observedGeneration: 1
- apiVersion: v1
  kind: PersistentVolume
  metadata:
    annotations:
      pv.kubernetes.io/bound-by-controller: "yes"
    creationTimestamp: "2027-01-10T06:20:39Z"
    finalizers:
    - kubernetes.io/pv-protection
    name: disk-a
    resourceVersion: "358"
    uid: f3f4bd2d-aae3-4102-8a93-f1e1ab3a042a
  spec:
    accessModes:
    - ReadWriteOnce
    capacity:
      storage: 10Gi
    claimRef:
      apiVersion: v1
      kind: PersistentVolumeClaim
      name: data-db-2
      namespace: default
      resourceVersion: "276"
      uid: eed7d295-96c2-4fd5-b7a9-44349c7e5d70
    csi:
      driver: disk.example.com
      volumeHandle: a
    nodeAffinity:
      required:
        nodeSelectorTerms:
        - matchExpressions:
          - key: topology.kubernetes.io/zone
            operator: In
            values:
            - a
    persistentVolumeReclaimPolicy: Retain
    storageClassName: disk
    volumeMode: Filesystem
  status:
    lastPhaseTransitionTime: "2027-01-10T06:20:40Z"
    phase: Bound
- apiVersion: v1
  kind: PersistentVolume
  metadata:
    annotations:
      pv.kubernetes.io/bound-by-controller: "yes"
    creationTimestamp: "2027-01-10T06:20:39Z"
    finalizers:
    - kubernetes.io/pv-protection
    name: disk-b
    resourceVersion: "283"
    uid: 77674639-0257-4982-80f0-c3770da39434
  spec:
    accessModes:
    - ReadWriteOnce
    capacity:
      storage: 10Gi
    claimRef:
      apiVersion: v1
      kind: PersistentVolumeClaim
      name: data-db-0
      namespace: default
      resourceVersion: "262"
      uid: 73880ef3-f7da-4392-a165-c5bea2cba72f
    csi:
      driver: disk.example.com
      volumeHandle: b
    nodeAffinity:
      required:
        nodeSelectorTerms:
        - matchExpressions:
          - key: topology.kubernetes.io/zone
            operator: In
            values:
            - b
    persistentVolumeReclaimPolicy: Retain
    storageClassName: disk
    volumeMode: Filesystem
  status:
    lastPhaseTransitionTime: "2027-01-10T06:20:40Z"
    phase: Bound
- apiVersion: v1
  kind: PersistentVolume
  metadata:
    annotations:
      pv.kubernetes.io/bound-by-controller: "yes"
    creationTimestamp: "2027-01-10T06:20:39Z"
    finalizers:
    - kubernetes.io/pv-protection
    name: disk-c
    resourceVersion: "328"
    uid: cb268238-926f-4e95-b739-229de801c2c3
  spec:
    accessModes:
    - ReadWriteOnce
    capacity:
      storage: 10Gi
    claimRef:
      apiVersion: v1
      kind: PersistentVolumeClaim
      name: data-db-1
      namespace: default
      resourceVersion: "275"
      uid: 3d810db4-9af4-4ef2-8104-5604e897b7c9
    csi:
      driver: disk.example.com
      volumeHandle: c
    nodeAffinity:
      required:
        nodeSelectorTerms:
        - matchExpressions:
          - key: topology.kubernetes.io/zone
            operator: In
            values:
            - c
    persistentVolumeReclaimPolicy: Retain
    storageClassName: disk
    volumeMode: Filesystem
  status:
    lastPhaseTransitionTime: "2027-01-10T06:20:40Z"
    phase: Bound
- apiVersion: v1
  kind: PersistentVolumeClaim
  metadata:
    annotations:
      pv.kubernetes.io/bind-completed: "yes"
      pv.kubernetes.io/bound-by-controller: "yes"
    creationTimestamp: "2027-01-10T06:20:40Z"
    finalizers:
    - kubernetes.io/pvc-protection
    labels:
      app: db
    name: data-db-0
    namespace: default
    resourceVersion: "305"
    uid: 73880ef3-f7da-4392-a165-c5bea2cba72f
  spec:
    accessModes:
    - ReadWriteOnce
    resources:
      requests:
        storage: 10Gi
    storageClassName: disk
    volumeMode: Filesystem
    volumeName: disk-b
  status:
    accessModes:
    - ReadWriteOnce
    capacity:
      storage: 10Gi
    phase: Bound
- apiVersion: v1
  kind: PersistentVolumeClaim
  metadata:
    annotations:
      pv.kubernetes.io/bind-completed: "yes"
      pv.kubernetes.io/bound-by-controller: "yes"
    creationTimestamp: "2027-01-10T06:20:40Z"
    finalizers:
    - kubernetes.io/pvc-protection
    labels:
      app: db
    name: data-db-1
    namespace: default
    resourceVersion: "348"
    uid: 3d810db4-9af4-4ef2-8104-5604e897b7c9
  spec:
    accessModes:
    - ReadWriteOnce
    resources:
      requests:
        storage: 10Gi
    storageClassName: disk
    volumeMode: Filesystem
    volumeName: disk-c
  status:
    accessModes:
    - ReadWriteOnce
    capacity:
      storage: 10Gi
    phase: Bound
- apiVersion: v1
  kind: PersistentVolumeClaim
  metadata:
    annotations:
      pv.kubernetes.io/bind-completed: "yes"
      pv.kubernetes.io/bound-by-controller: "yes"
    creationTimestamp: "2027-01-10T06:20:40Z"
    finalizers:
    - kubernetes.io/pvc-protection
    labels:
      app: db
    name: data-db-2
    namespace: default
    resourceVersion: "367"
    uid: eed7d295-96c2-4fd5-b7a9-44349c7e5d70
  spec:
    accessModes:
    - ReadWriteOnce
    resources:
      requests:
        storage: 10Gi
    storageClassName: disk
    volumeMode: Filesystem
    volumeName: disk-a
  status:
    accessModes:
    - ReadWriteOnce
    capacity:
      storage: 10Gi
    phase: Bound
- apiVersion: storage.k8s.io/v1
  kind: StorageClass
  metadata:
    creationTimestamp: "2027-01-10T06:20:39Z"
    name: disk
    resourceVersion: "252"
    uid: b7e3e2b2-124d-4181-a0af-68ba440e5cea
  provisioner: disk.example.com
  reclaimPolicy: Delete
  volumeBindingMode: WaitForFirstConsumer
- apiVersion: scheduling.k8s.io/v1
  kind: PriorityClass
  metadata:
    creationTimestamp: "2027-01-10T06:20:39Z"
    generation: 1
    name: high
    resourceVersion: "251"
    uid: 8e925b3a-7ca6-48c1-bcde-1724675efaf7
  preemptionPolicy: PreemptLowerPriority
  value: 1000
- apiVersion: scheduling.k8s.io/v1
  description: Used for system critical pods that must run in the cluster, but can
    be moved to another node if necessary.
  kind: PriorityClass
  metadata:
    creationTimestamp: "2027-01-10T06:20:35Z"
    generation: 1
    name: system-cluster-critical
    resourceVersion: "53"
    uid: 57e1b0a9-6a0b-415c-95a2-91d4e9e284fd
  preemptionPolicy: PreemptLowerPriority
  value: 2000000000
- apiVersion: scheduling.k8s.io/v1
  description: Used for system critical pods that must not be moved from their current
    node.
  kind: PriorityClass
  metadata:
    creationTimestamp: "2027-01-10T06:20:35Z"
    generation: 1
    name: system-node-critical
    resourceVersion: "50"
    uid: c01a6af5-b9a5-4572-afe2-9396561728c5
  preemptionPolicy: PreemptLowerPriority
  value: 2000001000
kind: List
metadata:
  resourceVersion: ""
