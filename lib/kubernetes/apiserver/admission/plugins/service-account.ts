// The ServiceAccount plugin ensures that a pod runs as an existing service account, which is `default` unless it
// specifies one. It mounts the token, the cluster's CA certificate and the namespace at the path where API clients
// expect them.

import { type Flow, sleep } from '../../../../runtime/actor/index.js'
import { type Container, type Pod, type ServiceAccount, serviceAccountKind, type Volume } from '../../../kinds/index.js'
import { cloneJson, generateName } from '../../../object/index.js'
import { mountedSeconds } from '../../authentication/service-account/tokens.js'
import type { Call } from '../../request/call.js'
import { cachedEntry, findEntry, oncePerEntry } from '../../storage/lookup.js'
import type { Entry } from '../../storage/watch-cache/entry.js'
import type { Plugin, PluginContext } from '../plugin.js'
import { refusedPod } from '../refusal.js'

const defaultName = 'default'
/**
 * How long to wait for the default account, which a controller creates shortly after the namespace. The value allows
 * for a busy machine.
 */
const defaultWaitMs = 5_000
const retryMs = 100

export const serviceAccount: Plugin = {
  name: 'ServiceAccount',
  handles: [
    { operations: ['CREATE'], group: '', resources: ['pods'] },
    { operations: ['UPDATE'], group: '', resources: ['pods/ephemeralcontainers'] }
  ],
  admit: (context, { operation, call, object }) => (operation === 'CREATE' ? fillIn(context, call, object as Pod) : undefined),
  // Check again, because webhooks may have changed the account or added secrets.
  *validate(context, { operation, call, object }) {
    const pod = object as Pod
    if (operation === 'CREATE' && isMirror(pod)) return checkMirror(pod)
    const { serviceAccountName: name = '' } = pod.spec
    if (name === '') throw refusedPod(pod, `no service account specified for pod ${call.target.namespace}/${pod.metadata.name}`)
    const account = yield* accountOf(context, call, pod)
    if (limitsSecrets(account)) checkSecrets(operation === 'CREATE' ? pod : onlyEphemeral(pod), account)
  }
}

const onlyEphemeral = (pod: Pod): Pod => ({ ...pod, spec: { containers: [], ephemeralContainers: pod.spec.ephemeralContainers ?? [] } })

/** Each account is decoded once instead of once per pod. */
const readAccount = oncePerEntry(entry => entry.object() as ServiceAccount)

function* accountOf(context: PluginContext, { target: { namespace } }: Call, pod: Pod): Flow<ServiceAccount> {
  const { serviceAccountName: name = '' } = pod.spec
  const entry = yield* find(context, namespace, name)
  if (entry === undefined) {
    throw refusedPod(pod, `error looking up service account ${namespace}/${name}: serviceaccount ${JSON.stringify(name)} not found`)
  }
  return readAccount(entry)
}

function* fillIn(context: PluginContext, call: Call, pod: Pod): Flow<void> {
  const { spec } = pod
  if (isMirror(pod)) return checkMirror(pod)
  spec.serviceAccountName ||= defaultName
  spec.serviceAccount = spec.serviceAccountName
  const account = yield* accountOf(context, call, pod)
  if (context.mountsTokens && (spec.automountServiceAccountToken ?? account.automountServiceAccountToken ?? true))
    mountToken(spec, context.ctx.random)
  const { imagePullSecrets = [] } = account
  if ((spec.imagePullSecrets ?? []).length === 0 && imagePullSecrets.length > 0) spec.imagePullSecrets = cloneJson(imagePullSecrets)
  if (limitsSecrets(account)) checkSecrets(pod, account)
}

function* find(context: PluginContext, namespace: string, name: string): Flow<Entry | undefined> {
  let entry = yield* findEntry(context, serviceAccountKind, name, namespace)
  for (let waitedMs = 0; entry === undefined && name === defaultName && waitedMs < defaultWaitMs; waitedMs += retryMs) {
    yield* sleep('real', retryMs)
    entry = cachedEntry(context, serviceAccountKind, name, namespace)
  }
  return entry
}

// The token -----------------------------------------------------------------------------------------

const mountPath = '/var/run/secrets/kubernetes.io/serviceaccount'
const volumePrefix = 'kube-api-access-'

/**
 * Mounts the token in every container that has no mount at that path. An existing volume with the token volume's name
 * prefix is reused unchanged.
 */
function mountToken(spec: Pod['spec'], random: () => number): void {
  const { volumes = [] } = spec
  const own = volumes.find(({ name }) => name.startsWith(volumePrefix))
  const name = own?.name ?? generateName(volumePrefix, random)
  const containers = [...(spec.initContainers ?? []), ...spec.containers]
  const without = containers.filter(({ volumeMounts = [] }) => volumeMounts.every(mount => mount.mountPath !== mountPath))
  for (const container of without) {
    container.volumeMounts = [...(container.volumeMounts ?? []), { name, readOnly: true, mountPath }]
  }
  if (own === undefined && without.length > 0) spec.volumes = [...volumes, { name, projected: tokenSources() }]
}

const tokenSources = (): NonNullable<Volume['projected']> => ({
  sources: [
    { serviceAccountToken: { expirationSeconds: mountedSeconds, path: 'token' } },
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
  if (serviceAccountName) throw refusedPod(pod, 'a mirror pod may not reference service accounts')
  const fromVariables = containersOf(pod).some(([, container]) => variableSecrets(container).length > 0)
  if (imagePullSecrets.length > 0 || fromVariables || volumes.some(hasSecret)) {
    throw refusedPod(pod, 'a mirror pod may not reference secrets')
  }
  if (volumes.some(({ projected }) => projected?.sources?.some(source => source.serviceAccountToken !== undefined))) {
    throw refusedPod(pod, 'a mirror pod may not use ServiceAccountToken volume projections')
  }
}

/** Volume sources use different field names to reference a secret. */
function hasSecret({ projected, ...volume }: Volume): boolean {
  if (projected?.sources?.some(({ secret }) => secret !== undefined)) return true
  return Object.values(volume).some(
    source =>
      typeof source === 'object' && source !== null && ('secretName' in source || 'secretRef' in source || 'nodePublishSecretRef' in source)
  )
}

// Mountable secrets -------------------------------------------------------------------------------

const truths = ['1', 't', 'T', 'true', 'TRUE', 'True']

const limitsSecrets = ({ metadata: { annotations } }: ServiceAccount): boolean =>
  truths.includes(annotations?.['kubernetes.io/enforce-mountable-secrets'] ?? '')

/** An account that enforces mountable secrets only lets its pods use the secrets that it lists. */
function checkSecrets(pod: Pod, account: ServiceAccount): void {
  const own = new Set((account.secrets ?? []).map(({ name }) => name))
  const reason = `is not allowed because service account ${account.metadata.name} does not reference that`
  for (const { secret } of pod.spec.volumes ?? []) {
    if (secret === undefined || own.has(secret.secretName)) continue
    throw refusedPod(pod, `volume with secret.secretName="${secret.secretName}" ${reason} secret`)
  }
  for (const [what, container] of containersOf(pod)) {
    for (const { by, name } of variableSecrets(container)) {
      if (!own.has(name))
        throw refusedPod(pod, `${what} ${container.name} with ${by} referencing secret.secretName="${name}" ${reason} secret`)
    }
  }
  const pulled = new Set((account.imagePullSecrets ?? []).map(({ name }) => name))
  for (const [index, { name }] of (pod.spec.imagePullSecrets ?? []).entries()) {
    if (!pulled.has(name)) throw refusedPod(pod, `imagePullSecrets[${index}].name="${name}" ${reason} imagePullSecret`)
  }
}

const containersOf = ({ spec }: Pod): readonly (readonly [string, Container])[] => [
  ...(spec.initContainers ?? []).map(one => ['init container', one] as const),
  ...(spec.containers ?? []).map(one => ['container', one] as const),
  ...(spec.ephemeralContainers ?? []).map(one => ['ephemeral container', one] as const)
]

const variableSecrets = ({ env = [], envFrom = [] }: Container): readonly { readonly by: string; readonly name: string | undefined }[] => [
  ...env.flatMap(({ name, valueFrom }) =>
    valueFrom?.secretKeyRef === undefined ? [] : [{ by: `envVar ${name}`, name: valueFrom.secretKeyRef.name }]
  ),
  ...envFrom.flatMap(({ secretRef }) => (secretRef === undefined ? [] : [{ by: 'envFrom', name: secretRef.name }]))
]
