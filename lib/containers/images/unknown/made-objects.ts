// MadeObjects: Secrets and ConfigMaps that programs of known projects make when they are installed, and that other pods wait for. Where such a program
// is only simulated, it still makes them, as its pod's account may. A new one is a row.

import type { Flow } from '../../../runtime/actor/index.js'
import { askApi, faultOf } from '../own-account.js'
import { OwnObjects } from '../own-objects.js'
import type { Process } from '../program.js'

interface MadeObject {
  /** Its last two parts, or one. */
  readonly image: string
  /** A word of the command that makes it. Default: any command does. */
  readonly command?: string
  /** Default: a Secret. */
  readonly kind?: 'Secret' | 'ConfigMap'
  readonly name: string
  /** The key of a password in it. Default: it is empty. Nobody misses a certificate: simulated programs show that of their kubelet. */
  readonly password?: string
  /** The key of an authority's certificate in it. */
  readonly authority?: string
  /** In every namespace, but for those of Kubernetes. Default: where its pod is. */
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

/** `image` as a status shows it. */
export function objectsMadeBy(image: string, argv: readonly string[]): readonly MadeObject[] {
  const name = `/${image.replace(/[:@][^/]*$/, '')}`
  return madeObjects.filter(made => name.endsWith(`/${made.image}`) && (made.command === undefined || argv.includes(made.command)))
}

/** Leaves those alone that are there. False: one could not be made, at which the real program ends. */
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

/** False: it is not there. */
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
