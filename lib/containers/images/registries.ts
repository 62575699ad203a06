// Registries: one image has many names, since registries mirror each other. Pure.
//
// `originOf` gives the name under which this folder knows an image: `docker.io/library/busybox` for Docker Hub's, `registry.k8s.io/busybox` for those
// that Kubernetes publishes.

/** Where the images of Kubernetes are or have been, and where they are mirrored. */
const ofKubernetes = [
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
/** Mirrors that keep the names of Docker Hub. */
const ofDockerHub = [
  'registry-1.docker.io',
  'registry.hub.docker.com',
  'mirror.gcr.io',
  'public.ecr.aws/docker',
  'mcr.microsoft.com/mirror/docker'
]
const architecture = /-(amd64|arm64|arm|ppc64le|s390x)$/

export function originOf(repository: string): string {
  const name = after(repository, ofKubernetes)
  if (name !== undefined) return `registry.k8s.io/${name.replace(/^e2e-test-images\//, '').replace(architecture, '')}`
  const hub = after(repository, ofDockerHub)
  if (hub !== undefined) return `docker.io/${hub}`
  // Caches of a company keep `library/`, which only Docker Hub has: `harbor.example.com/hub/library/nginx`.
  const official = /\/(library\/[^/]+)$/.exec(repository)?.[1]
  return official === undefined ? repository : `docker.io/${official}`
}

const after = (repository: string, registries: readonly string[]): string | undefined =>
  registries.filter(registry => repository.startsWith(`${registry}/`)).map(registry => repository.slice(registry.length + 1))[0]
