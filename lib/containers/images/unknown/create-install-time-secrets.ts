// Some well-known projects create Secrets or ConfigMaps at install time, and other pods wait for them. A simulated
// container of such an image creates them too, using its pod's service account. To support another, add a row to the
// table.

import type { Flow } from '../../../runtime/actor/index.js'
import { errorMessageOf, requestApi } from '../in-cluster-client.js'
import { InClusterInformer } from '../in-cluster-informer.js'
import type { ProgramContext } from '../stand-in-program-interface.js'

interface BootstrapObject {
  /** The last one or two path segments of the image name. */
  readonly image: string
  /** If set, the object is created only if the command line contains this argument. */
  readonly command?: string
  /** Defaults to 'Secret'. */
  readonly kind?: 'Secret' | 'ConfigMap'
  readonly name: string
  /**
   * The data key for a generated password. By default the object is empty, which is enough for TLS Secrets because
   * simulated containers serve their kubelet's certificate.
   */
  readonly passwordKey?: string
  /** The data key for a generated CA certificate. */
  readonly caKey?: string
  /**
   * If set, the object is created in every namespace except `kube-*`. By default it is created in the pod's namespace.
   */
  readonly isInAllNamespaces?: true
}

const bootstrapObjects: readonly BootstrapObject[] = [
  { image: 'argoproj/argocd', command: 'redis-initial-password', name: 'argocd-redis', passwordKey: 'auth' },
  { image: 'kedacore/keda', name: 'kedaorg-certs' },
  { image: 'projectcontour/contour', command: 'certgen', name: 'contourcert' },
  { image: 'projectcontour/contour', command: 'certgen', name: 'envoycert' },
  { image: 'metallb/controller', name: 'memberlist', passwordKey: 'secretkey' },
  {
    image: 'pilot',
    command: 'discovery',
    kind: 'ConfigMap',
    name: 'istio-ca-root-cert',
    caKey: 'root-cert.pem',
    isInAllNamespaces: true
  }
]

const namespaces = '/api/v1/namespaces'
const yearMs = 365 * 86_400_000

/** `image` is the normalized name, as in a pod's status. */
export function bootstrapObjectsFor(image: string, argv: readonly string[]): readonly BootstrapObject[] {
  const name = `/${image.replace(/[:@][^/]*$/, '')}`
  return bootstrapObjects.filter(
    spec => name.endsWith(`/${spec.image}`) && (spec.command === undefined || argv.includes(spec.command))
  )
}

/** Creates the objects that do not exist yet. Returns false on failure, where the real program would exit. */
export function* createBootstrapObjects(process: ProgramContext): Flow<boolean> {
  for (const spec of bootstrapObjectsFor(process.image, process.argv)) {
    const data = yield* contentOf(process, spec)
    if (spec.isInAllNamespaces) createInAllNamespaces(process, spec, data)
    else if (!(yield* ensureObject(process, spec, process.pod.namespace, data))) return false
  }
  return true
}

function* contentOf(
  process: ProgramContext,
  { name, passwordKey, caKey }: BootstrapObject
): Flow<Readonly<Record<string, string>>> {
  if (passwordKey !== undefined) return { [passwordKey]: yield* process.token() }
  if (caKey === undefined) return {}
  const { nowMs } = process
  const key = { algorithm: 'ECDSA', sizeBits: 256, encoding: 'PKCS8' } as const
  const order = {
    subject: { commonName: [name] },
    names: [],
    isAuthority: true,
    usages: [],
    key,
    fromMs: nowMs,
    untilMs: nowMs + 10 * yearMs
  }
  const issued = yield* process.issue(order)
  return typeof issued === 'string' ? {} : { [caKey]: issued.certPem }
}

function createInAllNamespaces(
  process: ProgramContext,
  spec: BootstrapObject,
  data: Readonly<Record<string, string>>
): void {
  const objects = new InClusterInformer(process)
  const done = new Set<string>()
  objects.watch([namespaces], function* () {
    for (const { name, deletionTimestamp } of objects.all(namespaces)) {
      if (name.startsWith('kube-') || deletionTimestamp !== undefined || done.has(name)) continue
      if (!(yield* ensureObject(process, spec, name, data))) return false
      done.add(name)
    }
    return true
  })
}

/** Returns false if the object is missing and could not be created. */
function* ensureObject(
  process: ProgramContext,
  { kind = 'Secret', name }: BootstrapObject,
  namespace: string,
  data: Readonly<Record<string, string>>
): Flow<boolean> {
  const path = `${namespaces}/${namespace}/${kind === 'Secret' ? 'secrets' : 'configmaps'}`
  const existing = yield* requestApi(process, 'GET', `${path}/${name}`)
  if (existing?.status === 200) return true
  const object = { apiVersion: 'v1', kind, metadata: { name }, [kind === 'Secret' ? 'stringData' : 'data']: data }
  const created = yield* requestApi(process, 'POST', path, object)
  const description = `${kind} ${namespace}/${name}`
  if (created?.status === 201) process.out(`made ${description}, as ${process.image} does`)
  else if (created?.status !== 409) process.err(`could not make ${description}: ${errorMessageOf(created)}`)
  return created?.status === 201 || created?.status === 409
}
