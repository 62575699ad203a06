// Maps the names of an image on registry mirrors to the canonical name of its stand-in. Examples are
// `docker.io/library/busybox` for Docker Hub, and `registry.k8s.io/busybox` for images that Kubernetes publishes.

/** The current and former registries of Kubernetes, and their mirrors. */
const kubernetesRegistries = [
  'registry.k8s.io',
  'k8s.gcr.io',
  'gcr.io/google_containers',
  'gcr.io/google-containers',
  'gcr.io/kubernetes-e2e-test-images',
  'gcr.io/k8s-staging-e2e-test-images',
  'gcr.io/k8s-staging-kubernetes',
  'us.gcr.io/k8s-artifacts-prod',
  'eu.gcr.io/k8s-artifacts-prod',
  'asia.gcr.io/k8s-artifacts-prod',
  'k8s.m.daocloud.io',
  'registry.aliyuncs.com/google_containers',
  'registry.cn-hangzhou.aliyuncs.com/google_containers'
]
/** Mirrors that use the same repository names as Docker Hub. */
const dockerHubMirrors = [
  'registry-1.docker.io',
  'registry.hub.docker.com',
  'mirror.gcr.io',
  'public.ecr.aws/docker',
  'mcr.microsoft.com/mirror/docker'
]
const architecture = /-(amd64|arm64|arm|ppc64le|s390x)$/

export function canonicalRepository(repository: string): string {
  const name = stripRegistry(repository, kubernetesRegistries)
  if (name !== undefined) return `registry.k8s.io/${name.replace(/^e2e-test-images\//, '').replace(architecture, '')}`
  const hub = stripRegistry(repository, dockerHubMirrors)
  if (hub !== undefined) return `docker.io/${hub}`
  // Private caches keep the `library/` prefix, which only Docker Hub uses, as in
  // `harbor.example.com/hub/library/nginx`.
  const official = /\/(library\/[^/]+)$/.exec(repository)?.[1]
  return official === undefined ? repository : `docker.io/${official}`
}

const stripRegistry = (repository: string, registries: readonly string[]): string | undefined =>
  registries
    .filter(registry => repository.startsWith(`${registry}/`))
    .map(registry => repository.slice(registry.length + 1))[0]
