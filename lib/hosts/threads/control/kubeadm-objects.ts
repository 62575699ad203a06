// Builds the objects that `kubeadm join` and its kubelet expect, with the names that `kubeadm init` gives them.

import { standInLabel } from '../../../kubernetes/names/index.js'
import { clusterPodRange } from '../../../kubernetes/network/index.js'

export interface JoinSettings {
  /** The Kubernetes release, such as `v1.34.0`. */
  readonly release: string
  /** The API server's URL, such as `https://192.0.2.1:6443`. */
  readonly server: string
  readonly serviceRange: string
  readonly clusterDns: string
  readonly imageRepository: string
}

export interface KubeadmObject {
  readonly apiVersion: string
  readonly kind: string
  readonly metadata: { readonly name: string; readonly namespace?: string; readonly labels?: object }
  readonly [field: string]: unknown
}

export const imageRepositoryDefault = 'registry.k8s.io'
const namespace = 'kube-system'
const rbac = 'rbac.authorization.k8s.io'
const joinersGroup = 'system:bootstrappers:kubeadm:default-node-token'
const joiners = { apiGroup: rbac, kind: 'Group', name: joinersGroup }
const nodes = { apiGroup: rbac, kind: 'Group', name: 'system:nodes' }
const approvals = 'system:certificates.k8s.io:certificatesigningrequests'
const proxyFolder = '/var/lib/kube-proxy'

/** Returns the API path of the collection for the object's kind and namespace. */
export function collectionPathOf({ apiVersion, kind, metadata }: KubeadmObject): string {
  const namespacePath = metadata.namespace === undefined ? '' : `/namespaces/${metadata.namespace}`
  return `${apiVersion === 'v1' ? '/api' : '/apis'}/${apiVersion}${namespacePath}/${kind.toLowerCase()}s`
}

/** The RBAC objects that let joining nodes read their configuration and have their certificates approved. */
export const joinRbacObjects = (): readonly KubeadmObject[] => [
  {
    ...rbacObject('ClusterRole', { name: 'kubeadm:get-nodes' }),
    rules: [{ apiGroups: [''], resources: ['nodes'], verbs: ['get'] }]
  },
  clusterBinding('kubeadm:get-nodes', 'kubeadm:get-nodes', joiners),
  clusterBinding('kubeadm:kubelet-bootstrap', 'system:node-bootstrapper', joiners),
  clusterBinding('kubeadm:node-autoapprove-bootstrap', `${approvals}:nodeclient`, joiners),
  clusterBinding('kubeadm:node-autoapprove-certificate-rotation', `${approvals}:selfnodeclient`, nodes),
  ...configMapReaderRole('kube-public', 'cluster-info', 'kubeadm:bootstrap-signer-clusterinfo', [
    { apiGroup: rbac, kind: 'User', name: 'system:anonymous' }
  ]),
  ...configMapReaderRole(namespace, 'kubeadm-config', 'kubeadm:nodes-kubeadm-config', [joiners, nodes]),
  ...configMapReaderRole(namespace, 'kubelet-config', 'kubeadm:kubelet-config', [nodes, joiners])
]

export const kubeadmConfig = ({ server, serviceRange, imageRepository, release }: JoinSettings): KubeadmObject =>
  configMap('kubeadm-config', {
    ClusterConfiguration: `apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
clusterName: kubernetes
controlPlaneEndpoint: ${new URL(server).host}
imageRepository: ${imageRepository}
kubernetesVersion: ${release}
networking:
  dnsDomain: cluster.local
  podSubnet: ${clusterPodRange}
  serviceSubnet: ${serviceRange}
`
  })

export const kubeletConfig = ({ clusterDns }: JoinSettings): KubeadmObject =>
  configMap('kubelet-config', {
    kubelet: `apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication:
  anonymous:
    enabled: false
  webhook:
    enabled: true
  x509:
    clientCAFile: /etc/kubernetes/pki/ca.crt
authorization:
  mode: Webhook
cgroupDriver: systemd
clusterDNS:
- ${clusterDns}
clusterDomain: cluster.local
healthzBindAddress: 127.0.0.1
healthzPort: 10248
rotateCertificates: true
serverTLSBootstrap: true
staticPodPath: /etc/kubernetes/manifests
`
  })

/** As in kind, `maxPerCore: 0` keeps kube-proxy from resizing the kernel's conntrack table. */
export const kubeProxyConfig = ({ server }: JoinSettings): KubeadmObject =>
  configMap('kube-proxy', {
    'config.conf': `apiVersion: kubeproxy.config.k8s.io/v1alpha1
kind: KubeProxyConfiguration
clientConnection:
  kubeconfig: ${proxyFolder}/kubeconfig.conf
clusterCIDR: ${clusterPodRange}
conntrack:
  maxPerCore: 0
mode: ""
`,
    'kubeconfig.conf': `apiVersion: v1
kind: Config
current-context: default
contexts:
- name: default
  context: {cluster: default, user: default}
clusters:
- name: default
  cluster:
    server: ${server}
    certificate-authority: /var/run/secrets/kubernetes.io/serviceaccount/ca.crt
users:
- name: default
  user:
    tokenFile: /var/run/secrets/kubernetes.io/serviceaccount/token
`
  })

export const kubeProxyImage = ({ imageRepository, release }: JoinSettings): string =>
  `${imageRepository}/kube-proxy:${release}`

/**
 * Returns the kube-proxy add-on, except for its ConfigMap. It skips kabuki's own nodes, whose kube-proxy is an actor.
 */
export function kubeProxyAddOn(settings: JoinSettings): readonly KubeadmObject[] {
  const name = 'kube-proxy'
  const labels = { 'k8s-app': name }
  const container = {
    name,
    image: kubeProxyImage(settings),
    command: ['/usr/local/bin/kube-proxy', `--config=${proxyFolder}/config.conf`, '--hostname-override=$(NODE_NAME)'],
    env: [{ name: 'NODE_NAME', valueFrom: { fieldRef: { fieldPath: 'spec.nodeName' } } }],
    securityContext: { privileged: true },
    volumeMounts: [
      { name, mountPath: proxyFolder },
      { name: 'xtables-lock', mountPath: '/run/xtables.lock' },
      { name: 'lib-modules', mountPath: '/lib/modules', readOnly: true }
    ]
  }
  const realNodesOnly = { nodeSelectorTerms: [{ matchExpressions: [{ key: standInLabel, operator: 'DoesNotExist' }] }] }
  const spec = {
    affinity: { nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: realNodesOnly } },
    containers: [container],
    hostNetwork: true,
    nodeSelector: { 'kubernetes.io/os': 'linux' },
    priorityClassName: 'system-node-critical',
    serviceAccountName: name,
    tolerations: [{ operator: 'Exists' }],
    volumes: [
      { name, configMap: { name } },
      { name: 'xtables-lock', hostPath: { path: '/run/xtables.lock', type: 'FileOrCreate' } },
      { name: 'lib-modules', hostPath: { path: '/lib/modules' } }
    ]
  }
  return [
    { apiVersion: 'v1', kind: 'ServiceAccount', metadata: { name, namespace } },
    clusterBinding('kubeadm:node-proxier', 'system:node-proxier', { kind: 'ServiceAccount', name, namespace }),
    ...configMapReaderRole(namespace, name, name, [joiners]),
    {
      apiVersion: 'apps/v1',
      kind: 'DaemonSet',
      metadata: { name, namespace, labels },
      spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec } }
    }
  ]
}

export const tokenSecret = (id: string, secret: string, expiration: string): KubeadmObject => ({
  apiVersion: 'v1',
  kind: 'Secret',
  metadata: { name: `bootstrap-token-${id}`, namespace },
  type: 'bootstrap.kubernetes.io/token',
  stringData: {
    description: 'made by kabuki node join-command',
    'token-id': id,
    'token-secret': secret,
    expiration,
    'auth-extra-groups': joinersGroup,
    'usage-bootstrap-authentication': 'true',
    'usage-bootstrap-signing': 'true'
  }
})

const configMap = (name: string, data: object): KubeadmObject => ({
  apiVersion: 'v1',
  kind: 'ConfigMap',
  metadata: { name, namespace },
  data
})

const rbacObject = (kind: string, metadata: KubeadmObject['metadata']): KubeadmObject => ({
  apiVersion: `${rbac}/v1`,
  kind,
  metadata
})

const clusterBinding = (name: string, role: string, subject: object): KubeadmObject => ({
  ...rbacObject('ClusterRoleBinding', { name }),
  roleRef: { apiGroup: rbac, kind: 'ClusterRole', name: role },
  subjects: [subject]
})

/** Returns a Role and a RoleBinding, both called `name`, that let `subjects` read one ConfigMap. */
const configMapReaderRole = (
  namespace: string,
  map: string,
  name: string,
  subjects: readonly object[]
): readonly KubeadmObject[] => [
  {
    ...rbacObject('Role', { name, namespace }),
    rules: [{ apiGroups: [''], resources: ['configmaps'], resourceNames: [map], verbs: ['get'] }]
  },
  { ...rbacObject('RoleBinding', { name, namespace }), roleRef: { apiGroup: rbac, kind: 'Role', name }, subjects }
]
