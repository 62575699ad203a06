// Injects CA bundles into annotated webhook configurations, APIServices and CRD conversion webhooks. This follows
// cert-manager's pkg/controller/cainjector.

import type { Flow } from '../../../runtime/actor/index.js'
import { getOwn } from '../../../runtime/std/index.js'
import { askApi, faultOf } from '../own-account.js'
import { type OwnMeta, OwnObjects, pathOf } from '../own-objects.js'
import type { Process } from '../program.js'
import { type Certificate, ownerOf, type TlsSecret } from './certificates.js'
import { certificates, secrets } from './controller.js'

interface ClientConfig {
  readonly caBundle?: string
}

/** The relevant fields of an object that can receive a CA bundle. */
export interface Target {
  readonly apiVersion: string
  readonly kind: string
  readonly metadata: OwnMeta
  readonly webhooks?: readonly { readonly name: string; readonly clientConfig?: ClientConfig }[]
  readonly spec?: ClientConfig & {
    readonly conversion?: { readonly strategy?: string; readonly webhook?: { readonly clientConfig?: ClientConfig } }
  }
}

const targets = [
  '/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations',
  '/apis/admissionregistration.k8s.io/v1/mutatingwebhookconfigurations',
  '/apis/apiregistration.k8s.io/v1/apiservices',
  '/apis/apiextensions.k8s.io/v1/customresourcedefinitions'
]
const wishes = ['inject-ca-from', 'inject-ca-from-secret', 'inject-apiserver-ca'].map(name => `cert-manager.io/${name}`)
const allowing = 'cert-manager.io/allow-direct-injection'
const clusterAuthority = '/var/run/secrets/kubernetes.io/serviceaccount/ca.crt'
const manager = 'cert-manager-cainjector'

/** Returns the patch that sets `caBundle`, which is in base64. Returns undefined if the object already has it or needs none. */
export function injected({ apiVersion, kind, metadata, webhooks, spec }: Target, caBundle: string): object | undefined {
  const told = { apiVersion, kind, metadata: { name: metadata.name } }
  if (webhooks !== undefined) {
    if (webhooks.every(({ clientConfig }) => clientConfig?.caBundle === caBundle)) return undefined
    return { ...told, webhooks: webhooks.map(({ name }) => ({ name, clientConfig: { caBundle } })) }
  }
  if (kind === 'APIService') return spec?.caBundle === caBundle ? undefined : { ...told, spec: { caBundle } }
  const { strategy, webhook } = spec?.conversion ?? {}
  if (strategy !== 'Webhook' || webhook?.clientConfig?.caBundle === caBundle) return undefined
  return { ...told, spec: { conversion: { webhook: { clientConfig: { caBundle } } } } }
}

export class Injector {
  readonly #process: Process
  readonly #objects: OwnObjects

  constructor(process: Process) {
    this.#process = process
    this.#objects = new OwnObjects(process)
  }

  start(): void {
    this.#objects.follow([...targets, certificates, secrets], () => this.#settle())
  }

  *#settle(): Flow<boolean> {
    let isWell = true
    for (const list of targets)
      for (const meta of this.#objects.all(list)) {
        if (meta.deletionTimestamp !== undefined || !wishes.some(wish => getOwn(meta.annotations, wish) !== undefined)) continue
        const caBundle = yield* this.#authorityFor(meta.annotations ?? {})
        if (caBundle !== undefined && !(yield* this.#inject(list, meta, caBundle))) isWell = false
      }
    return isWell
  }

  *#inject(list: string, meta: OwnMeta, caBundle: string): Flow<boolean> {
    const target = yield* this.#objects.read<Target>(list, meta)
    const change = target && injected(target, caBundle)
    if (change === undefined) return true
    const path = `${pathOf(list, meta)}?fieldManager=${manager}&force=true`
    const applied = yield* askApi(this.#process, 'PATCH', path, change, { 'content-type': 'application/apply-patch+yaml' })
    if (applied?.status === 200) this.#objects.note(list, applied.body as Target)
    else this.#process.err(`could not tell ${target?.kind} ${meta.name} whom to trust: ${faultOf(applied)}`)
    return applied?.status === 200
  }

  /** Returns the CA bundle that the annotations request, or undefined if it does not exist yet or may not be used. */
  *#authorityFor(annotations: Readonly<Record<string, string>>): Flow<string | undefined> {
    const [fromCertificate, fromSecret, fromCluster] = wishes.map(wish => getOwn(annotations, wish))
    if (fromCertificate !== undefined) {
      const [namespace = '', name = ''] = fromCertificate.split('/')
      const certificate = yield* this.#objects.read<Certificate>(certificates, { namespace, name })
      const secret = certificate && (yield* this.#objects.read<TlsSecret>(secrets, { namespace, name: certificate.spec.secretName }))
      return secret !== undefined && ownerOf(secret) === name ? secret.data?.['ca.crt'] : undefined
    }
    if (fromSecret !== undefined) {
      const [namespace = '', name = ''] = fromSecret.split('/')
      const secret = yield* this.#objects.read<TlsSecret>(secrets, { namespace, name })
      return secret?.metadata.annotations?.[allowing] === 'true' ? secret.data?.['ca.crt'] : undefined
    }
    if (fromCluster !== 'true') return undefined
    const file = yield* this.#process.look(clusterAuthority)
    return file?.kind === 'file' ? btoa(new TextDecoder().decode(file.bytes)) : undefined
  }
}
