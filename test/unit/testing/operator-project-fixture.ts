// Builds the manifests of a small operator project.

export const documents = (...objects: readonly object[]): string =>
  objects.map(item => JSON.stringify(item)).join('\n---\n')
export const object = (apiVersion: string, kind: string, name: string, more = {}) => ({
  apiVersion,
  kind,
  metadata: { name },
  ...more
})
export const fromField = (name: string, fieldPath: string) => ({ name, valueFrom: { fieldRef: { fieldPath } } })
export const site = (version = 'v1', spec: object | null = { greeting: 'Hello' }) =>
  object(`example.com/${version}`, 'Site', 'shop', { spec })

export function crd(required: readonly string[] = []) {
  const spec = { type: 'object', required, properties: { greeting: { type: 'string' } } }
  const schema = { openAPIV3Schema: { type: 'object', properties: { spec } } }
  const versions = ['v1', 'v2'].map(name => ({ name, served: true, storage: name === 'v1', schema }))
  return object('apiextensions.k8s.io/v1', 'CustomResourceDefinition', 'sites.example.com', {
    spec: { group: 'example.com', scope: 'Namespaced', names: { kind: 'Site', plural: 'sites' }, versions }
  })
}

const rbac = 'rbac.authorization.k8s.io'
export const role = (kind = 'ClusterRole', name = 'manager-role') =>
  object(`${rbac}/v1`, kind, name, { rules: [{ apiGroups: ['*'], resources: ['*'], verbs: ['*'] }] })
export const binding = (kind = 'ClusterRole', name = 'manager-role', namespace?: string) =>
  object(`${rbac}/v1`, `${kind}Binding`, name, {
    roleRef: { apiGroup: rbac, kind, name },
    subjects: [{ kind: 'ServiceAccount', name: 'sites', namespace }]
  })

export function deployment(container: object, name = 'sites') {
  const containers = [
    { name: 'kube-rbac-proxy', image: 'proxy', env: [{ name: 'SIDECAR', value: '1' }] },
    { name: 'main', image: 'nginx', ...container }
  ]
  const labels = { app: name }
  return object('apps/v1', 'Deployment', name, {
    spec: {
      replicas: 2,
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec: { serviceAccountName: name, containers } }
    }
  })
}

/** Only `config/default` binds the role. */
export const kubebuilderConfig = (container: object, overlay = {}) => ({
  crd: { 'kustomization.yaml': 'resources: [bases/sites.yaml]', bases: { 'sites.yaml': documents(crd()) } },
  rbac: {
    'kustomization.yaml': 'resources: [role.yaml]',
    'role.yaml': documents(role(), role('ClusterRole', 'unbound'))
  },
  manager: { 'kustomization.yaml': 'resources: [manager.yaml]', 'manager.yaml': documents(deployment(container)) },
  default: {
    'kustomization.yaml': documents({
      namespace: 'sites-system',
      resources: ['../crd', '../rbac', '../manager', 'binding.yaml'],
      ...overlay
    }),
    'binding.yaml': documents(binding())
  },
  samples: { 'site.yaml': documents(site()) }
})
