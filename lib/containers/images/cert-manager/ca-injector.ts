// Injects CA bundles into annotated webhook configurations, APIServices and CRD conversion webhooks. This follows
// cert-manager's pkg/controller/cainjector.

import type { Flow } from '../../../runtime/actor/index.js'
import { getOwn } from '../../../runtime/std/index.js'
import { errorMessageOf, requestApi } from '../in-cluster-client.js'
import { InClusterInformer, type InformerMetadata, objectPath } from '../in-cluster-informer.js'
import type { ProgramContext } from '../stand-in-program-interface.js'
import { type Certificate, ownerOf, type TlsSecret } from './certificates.js'
import { certificatesPath, secretsPath } from './controller.js'

interface ClientConfig {
  readonly caBundle?: string
}

/** The relevant fields of an object that can receive a CA bundle. */
export interface InjectionTarget {
  readonly apiVersion: string
  readonly kind: string
  readonly metadata: InformerMetadata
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
const injectAnnotations = ['inject-ca-from', 'inject-ca-from-secret', 'inject-apiserver-ca'].map(
  name => `cert-manager.io/${name}`
)
const allowInjectionAnnotation = 'cert-manager.io/allow-direct-injection'
const clusterCaFile = '/var/run/secrets/kubernetes.io/serviceaccount/ca.crt'
const fieldManager = 'cert-manager-cainjector'

/**
 * Returns the patch that sets `caBundle`, which is in base64. Returns undefined if the object already has it or needs
 * none.
 */
export function caBundlePatch(
  { apiVersion, kind, metadata, webhooks, spec }: InjectionTarget,
  caBundle: string
): object | undefined {
  const base = { apiVersion, kind, metadata: { name: metadata.name } }
  if (webhooks !== undefined) {
    if (webhooks.every(({ clientConfig }) => clientConfig?.caBundle === caBundle)) return undefined
    return { ...base, webhooks: webhooks.map(({ name }) => ({ name, clientConfig: { caBundle } })) }
  }
  if (kind === 'APIService') return spec?.caBundle === caBundle ? undefined : { ...base, spec: { caBundle } }
  const { strategy, webhook } = spec?.conversion ?? {}
  if (strategy !== 'Webhook' || webhook?.clientConfig?.caBundle === caBundle) return undefined
  return { ...base, spec: { conversion: { webhook: { clientConfig: { caBundle } } } } }
}

export class CaInjector {
  readonly #process: ProgramContext
  readonly #informer: InClusterInformer

  constructor(process: ProgramContext) {
    this.#process = process
    this.#informer = new InClusterInformer(process)
  }

  start(): void {
    this.#informer.watch([...targets, certificatesPath, secretsPath], () => this.#reconcile())
  }

  *#reconcile(): Flow<boolean> {
    let succeeded = true
    for (const list of targets)
      for (const meta of this.#informer.all(list)) {
        if (
          meta.deletionTimestamp !== undefined ||
          !injectAnnotations.some(annotation => getOwn(meta.annotations, annotation) !== undefined)
        )
          continue
        const caBundle = yield* this.#caBundleFor(meta.annotations ?? {})
        if (caBundle !== undefined && !(yield* this.#inject(list, meta, caBundle))) succeeded = false
      }
    return succeeded
  }

  *#inject(list: string, meta: InformerMetadata, caBundle: string): Flow<boolean> {
    const target = yield* this.#informer.read<InjectionTarget>(list, meta)
    const change = target && caBundlePatch(target, caBundle)
    if (change === undefined) return true
    const path = `${objectPath(list, meta)}?fieldManager=${fieldManager}&force=true`
    const applied = yield* requestApi(this.#process, 'PATCH', path, change, {
      'content-type': 'application/apply-patch+yaml'
    })
    if (applied?.status === 200) this.#informer.recordWrite(list, applied.body as InjectionTarget)
    else this.#process.err(`could not tell ${target?.kind} ${meta.name} whom to trust: ${errorMessageOf(applied)}`)
    return applied?.status === 200
  }

  /** Returns the CA bundle that the annotations request, or undefined if it does not exist yet or may not be used. */
  *#caBundleFor(annotations: Readonly<Record<string, string>>): Flow<string | undefined> {
    const [fromCertificate, fromSecret, fromCluster] = injectAnnotations.map(annotation =>
      getOwn(annotations, annotation)
    )
    if (fromCertificate !== undefined) {
      const [namespace = '', name = ''] = fromCertificate.split('/')
      const certificate = yield* this.#informer.read<Certificate>(certificatesPath, { namespace, name })
      const secret =
        certificate &&
        (yield* this.#informer.read<TlsSecret>(secretsPath, { namespace, name: certificate.spec.secretName }))
      return secret !== undefined && ownerOf(secret) === name ? secret.data?.['ca.crt'] : undefined
    }
    if (fromSecret !== undefined) {
      const [namespace = '', name = ''] = fromSecret.split('/')
      const secret = yield* this.#informer.read<TlsSecret>(secretsPath, { namespace, name })
      return secret?.metadata.annotations?.[allowInjectionAnnotation] === 'true' ? secret.data?.['ca.crt'] : undefined
    }
    if (fromCluster !== 'true') return undefined
    const file = yield* this.#process.readEntry(clusterCaFile)
    return file?.kind === 'file' ? btoa(new TextDecoder().decode(file.bytes)) : undefined
  }
}
