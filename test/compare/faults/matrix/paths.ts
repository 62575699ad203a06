// Builds the paths of the resources that the matrix uses.

const groups = {
  deployments: 'apps',
  replicasets: 'apps',
  statefulsets: 'apps',
  daemonsets: 'apps',
  jobs: 'batch',
  poddisruptionbudgets: 'policy',
  priorityclasses: 'scheduling.k8s.io',
  customresourcedefinitions: 'apiextensions.k8s.io',
  things: 'unconvertible.example.com'
}
const clusterScoped = ['persistentvolumes', 'nodes', 'priorityclasses', 'customresourcedefinitions']

/** `target` is a resource, or `RESOURCE/NAME`. Without a namespace, the path is that of all namespaces. */
export function pathOf(target: string, namespace?: string): string {
  if (target === 'namespace') return `/api/v1/namespaces/${namespace}`
  const [resource] = target.split('/')
  const prefix = resource in groups ? `/apis/${groups[resource]}/v1` : '/api/v1'
  const isNamespaced = namespace !== undefined && !clusterScoped.includes(resource)
  return `${prefix}${isNamespaced ? `/namespaces/${namespace}` : ''}/${target}`
}
