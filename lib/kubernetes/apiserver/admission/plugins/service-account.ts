// The ServiceAccount plugin ensures that a pod runs as an existing service account, which is `default` unless it
// specifies one. It mounts the token, the cluster's CA certificate and the namespace at the path where API clients
// expect them.

import { type Flow, sleep } from '../../../../runtime/actor/index.js'
import { type Container, type Pod, type ServiceAccount, serviceAccountKind, type Volume } from '../../../kinds/index.js'
import { cloneJson, generateName } from '../../../object/index.js'
import { mountedTokenSeconds } from '../../authentication/service-account/tokens.js'
import type { ResourceCall } from '../../request/resource-request-and-response.js'
import { cachedEntry, findEntry, memoizePerEntry } from '../../storage/cache-lookup.js'
import type { CacheEntry } from '../../storage/watch-cache/entry.js'
import { podForbidden } from '../forbidden-errors.js'
import type { AdmissionPlugin, PluginContext } from '../plugin.js'

const defaultName = 'default'
/**
 * How long to wait for the default account, which a controller creates shortly after the namespace. The value allows
 * for a busy machine.
 */
const defaultWaitMs = 5_000
const retryMs = 100

export const serviceAccount: AdmissionPlugin = {
  name: 'ServiceAccount',
  handles: [
    { operations: ['CREATE'], group: '', resources: ['pods'] },
    { operations: ['UPDATE'], group: '', resources: ['pods/ephemeralcontainers'] }
  ],
  admit: (context, { operation, call, object }) =>
    operation === 'CREATE' ? applyServiceAccount(context, call, object as Pod) : undefined,
  // Check again, because webhooks may have changed the account or added secrets.
  *validate(context, { operation, call, object }) {
    const pod = object as Pod
    if (operation === 'CREATE' && isMirror(pod)) return checkMirror(pod)
    const { serviceAccountName: name = '' } = pod.spec
    if (name === '')
      throw podForbidden(pod, `no service account specified for pod ${call.target.namespace}/${pod.metadata.name}`)
    const account = yield* accountOf(context, call, pod)
    if (limitsSecrets(account)) checkSecrets(operation === 'CREATE' ? pod : onlyEphemeral(pod), account)
  }
}

const onlyEphemeral = (pod: Pod): Pod => ({
  ...pod,
  spec: { containers: [], ephemeralContainers: pod.spec.ephemeralContainers ?? [] }
})

/** Each account is decoded once instead of once per pod. */
const readAccount = memoizePerEntry(entry => entry.object() as ServiceAccount)

function* accountOf(context: PluginContext, { target: { namespace } }: ResourceCall, pod: Pod): Flow<ServiceAccount> {
  const { serviceAccountName: name = '' } = pod.spec
  const entry = yield* findAccount(context, namespace, name)
  if (entry === undefined) {
    throw podForbidden(
      pod,
      `error looking up service account ${namespace}/${name}: serviceaccount ${JSON.stringify(name)} not found`
    )
  }
  return readAccount(entry)
}

function* applyServiceAccount(context: PluginContext, call: ResourceCall, pod: Pod): Flow<void> {
  const { spec } = pod
  if (isMirror(pod)) return checkMirror(pod)
  spec.serviceAccountName ||= defaultName
  spec.serviceAccount = spec.serviceAccountName
  const account = yield* accountOf(context, call, pod)
  if (context.mountsTokens && (spec.automountServiceAccountToken ?? account.automountServiceAccountToken ?? true))
    mountToken(spec, context.ctx.random)
  const { imagePullSecrets = [] } = account
  if ((spec.imagePullSecrets ?? []).length === 0 && imagePullSecrets.length > 0)
    spec.imagePullSecrets = cloneJson(imagePullSecrets)
  if (limitsSecrets(account)) checkSecrets(pod, account)
}

function* findAccount(context: PluginContext, namespace: string, name: string): Flow<CacheEntry | undefined> {
  let entry = yield* findEntry(context, serviceAccountKind, name, namespace)
  for (let waitedMs = 0; entry === undefined && name === defaultName && waitedMs < defaultWaitMs; waitedMs += retryMs) {
    yield* sleep('monotonic', retryMs)
    entry = cachedEntry(context, serviceAccountKind, name, namespace)
  }
  return entry
}

// The token -----------------------------------------------------------------------------------------

const mountPath = '/var/run/secrets/kubernetes.io/serviceaccount'
const volumePrefix = 'kube-api-access-'

/**
 * Mounts the token in every container that has no mount at `mountPath`. An existing volume with the token volume's name
 * prefix is reused unchanged.
 */
function mountToken(spec: Pod['spec'], random: () => number): void {
  const { volumes = [] } = spec
  const existingVolume = volumes.find(({ name }) => name.startsWith(volumePrefix))
  const name = existingVolume?.name ?? generateName(volumePrefix, random)
  const containers = [...(spec.initContainers ?? []), ...spec.containers]
  const unmounted = containers.filter(({ volumeMounts = [] }) =>
    volumeMounts.every(mount => mount.mountPath !== mountPath)
  )
  for (const container of unmounted) {
    container.volumeMounts = [...(container.volumeMounts ?? []), { name, readOnly: true, mountPath }]
  }
  if (existingVolume === undefined && unmounted.length > 0)
    spec.volumes = [...volumes, { name, projected: tokenSources() }]
}

const tokenSources = (): NonNullable<Volume['projected']> => ({
  sources: [
    { serviceAccountToken: { expirationSeconds: mountedTokenSeconds, path: 'token' } },
    { configMap: { name: 'kube-root-ca.crt', items: [{ key: 'ca.crt', path: 'ca.crt' }] } },
    { downwardAPI: { items: [{ path: 'namespace', fieldRef: { apiVersion: 'v1', fieldPath: 'metadata.namespace' } }] } }
  ],
  defaultMode: 0o644
})

// Mirror pods -------------------------------------------------------------------------------------

const isMirror = ({ metadata: { annotations } }: Pod): boolean =>
  annotations !== undefined && Object.hasOwn(annotations, 'kubernetes.io/config.mirror')

/** A mirror pod represents a static pod, which runs without the API and so may not reference API objects. */
function checkMirror(pod: Pod): void {
  const { serviceAccountName, imagePullSecrets = [], volumes = [] } = pod.spec
  if (serviceAccountName) throw podForbidden(pod, 'a mirror pod may not reference service accounts')
  const fromVariables = containersOf(pod).some(([, container]) => envSecretsOf(container).length > 0)
  if (imagePullSecrets.length > 0 || fromVariables || volumes.some(hasSecret)) {
    throw podForbidden(pod, 'a mirror pod may not reference secrets')
  }
  if (volumes.some(({ projected }) => projected?.sources?.some(source => source.serviceAccountToken !== undefined))) {
    throw podForbidden(pod, 'a mirror pod may not use ServiceAccountToken volume projections')
  }
}

/** Volume sources use different field names to reference a secret. */
function hasSecret({ projected, ...volume }: Volume): boolean {
  if (projected?.sources?.some(({ secret }) => secret !== undefined)) return true
  return Object.values(volume).some(
    source =>
      typeof source === 'object' &&
      source !== null &&
      ('secretName' in source || 'secretRef' in source || 'nodePublishSecretRef' in source)
  )
}

// Mountable secrets -------------------------------------------------------------------------------

const trueValues = ['1', 't', 'T', 'true', 'TRUE', 'True']

const limitsSecrets = ({ metadata: { annotations } }: ServiceAccount): boolean =>
  trueValues.includes(annotations?.['kubernetes.io/enforce-mountable-secrets'] ?? '')

/** An account that enforces mountable secrets only lets its pods use the secrets that it lists. */
function checkSecrets(pod: Pod, account: ServiceAccount): void {
  const allowedSecrets = new Set((account.secrets ?? []).map(({ name }) => name))
  const reason = `is not allowed because service account ${account.metadata.name} does not reference that`
  for (const { secret } of pod.spec.volumes ?? []) {
    if (secret === undefined || allowedSecrets.has(secret.secretName)) continue
    throw podForbidden(pod, `volume with secret.secretName="${secret.secretName}" ${reason} secret`)
  }
  for (const [containerType, container] of containersOf(pod)) {
    for (const { source, name } of envSecretsOf(container)) {
      if (!allowedSecrets.has(name))
        throw podForbidden(
          pod,
          `${containerType} ${container.name} with ${source} referencing secret.secretName="${name}" ${reason} secret`
        )
    }
  }
  const allowedPullSecrets = new Set((account.imagePullSecrets ?? []).map(({ name }) => name))
  for (const [index, { name }] of (pod.spec.imagePullSecrets ?? []).entries()) {
    if (!allowedPullSecrets.has(name))
      throw podForbidden(pod, `imagePullSecrets[${index}].name="${name}" ${reason} imagePullSecret`)
  }
}

const containersOf = ({ spec }: Pod): readonly (readonly [string, Container])[] => [
  ...(spec.initContainers ?? []).map(container => ['init container', container] as const),
  ...(spec.containers ?? []).map(container => ['container', container] as const),
  ...(spec.ephemeralContainers ?? []).map(container => ['ephemeral container', container] as const)
]

const envSecretsOf = ({
  env = [],
  envFrom = []
}: Container): readonly { readonly source: string; readonly name: string | undefined }[] => [
  ...env.flatMap(({ name, valueFrom }) =>
    valueFrom?.secretKeyRef === undefined ? [] : [{ source: `envVar ${name}`, name: valueFrom.secretKeyRef.name }]
  ),
  ...envFrom.flatMap(({ secretRef }) => (secretRef === undefined ? [] : [{ source: 'envFrom', name: secretRef.name }]))
]
