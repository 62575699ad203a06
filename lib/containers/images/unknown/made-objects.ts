// Some well-known projects create Secrets or ConfigMaps at install time, and other pods wait for them. A simulated
// container of such an image creates them too, using its pod's service account. To support another, add a row to the
// table.

import type { Flow } from '../../../runtime/actor/index.js'
import { askApi, faultOf } from '../own-account.js'
import { OwnObjects } from '../own-objects.js'
import type { Process } from '../program.js'

interface MadeObject {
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
  readonly password?: string
  /** The data key for a generated CA certificate. */
  readonly authority?: string
  /** If set, the object is created in every namespace except `kube-*`. By default it is created in the pod's namespace. */
  readonly isEverywhere?: true
}

const madeObjects: readonly MadeObject[] = [
  { image: 'argoproj/argocd', command: 'redis-initial-password', name: 'argocd-redis', password: 'auth' },
  { image: 'kedacore/keda', name: 'kedaorg-certs' },
  { image: 'projectcontour/contour', command: 'certgen', name: 'contourcert' },
  { image: 'projectcontour/contour', command: 'certgen', name: 'envoycert' },
  { image: 'metallb/controller', name: 'memberlist', password: 'secretkey' },
  { image: 'pilot', command: 'discovery', kind: 'ConfigMap', name: 'istio-ca-root-cert', authority: 'root-cert.pem', isEverywhere: true }
]

const namespaces = '/api/v1/namespaces'
const yearMs = 365 * 86_400_000

/** `image` is the normalized name, as in a pod's status. */
export function objectsMadeBy(image: string, argv: readonly string[]): readonly MadeObject[] {
  const name = `/${image.replace(/[:@][^/]*$/, '')}`
  return madeObjects.filter(made => name.endsWith(`/${made.image}`) && (made.command === undefined || argv.includes(made.command)))
}

/** Creates the objects that do not exist yet. Returns false on failure, where the real program would exit. */
export function* makeObjects(process: Process): Flow<boolean> {
  for (const made of objectsMadeBy(process.image, process.argv)) {
    const data = yield* contentOf(process, made)
    if (made.isEverywhere) makeEverywhere(process, made, data)
    else if (!(yield* make(process, made, process.pod.namespace, data))) return false
  }
  return true
}

function* contentOf(process: Process, { name, password, authority }: MadeObject): Flow<Readonly<Record<string, string>>> {
  if (password !== undefined) return { [password]: yield* process.token() }
  if (authority === undefined) return {}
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
  return typeof issued === 'string' ? {} : { [authority]: issued.certPem }
}

function makeEverywhere(process: Process, made: MadeObject, data: Readonly<Record<string, string>>): void {
  const objects = new OwnObjects(process)
  const done = new Set<string>()
  objects.follow([namespaces], function* () {
    for (const { name, deletionTimestamp } of objects.all(namespaces)) {
      if (name.startsWith('kube-') || deletionTimestamp !== undefined || done.has(name)) continue
      if (!(yield* make(process, made, name, data))) return false
      done.add(name)
    }
    return true
  })
}

/** Returns false if the object is missing and could not be created. */
function* make(
  process: Process,
  { kind = 'Secret', name }: MadeObject,
  namespace: string,
  data: Readonly<Record<string, string>>
): Flow<boolean> {
  const path = `${namespaces}/${namespace}/${kind === 'Secret' ? 'secrets' : 'configmaps'}`
  const known = yield* askApi(process, 'GET', `${path}/${name}`)
  if (known?.status === 200) return true
  const object = { apiVersion: 'v1', kind, metadata: { name }, [kind === 'Secret' ? 'stringData' : 'data']: data }
  const made = yield* askApi(process, 'POST', path, object)
  const what = `${kind} ${namespace}/${name}`
  if (made?.status === 201) process.out(`made ${what}, as ${process.image} does`)
  else if (made?.status !== 409) process.err(`could not make ${what}: ${faultOf(made)}`)
  return made?.status === 201 || made?.status === 409
}
