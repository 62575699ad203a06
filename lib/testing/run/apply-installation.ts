// Applies an installation to a cluster. It points the webhooks at the program, and binds the roles to the program's
// group.

import { ApiError, type Client, type KubernetesObject } from '../client.js'
import { applyPrerequisite } from '../prerequisites.js'
import { hasKindIn, webhookKinds } from './installed-kinds.js'
import type { SourcedObject } from './operator-project.js'
import type { RoleGrant } from './operator-roles.js'
import { type Installation, kindAndName } from './read-installation.js'

/** A role that is bound to a program, with its rules as stored in the cluster. */
export interface BoundRole extends RoleGrant {
  readonly rules: readonly object[]
}

/** The port on which webhooks are called, and the CA of the certificate there. */
export interface WebhookAddress {
  readonly port: number
  readonly ca: string
  /** The Services in `namespace` by whose names webhooks are called. Other webhooks get a URL. */
  readonly services: readonly string[]
  readonly namespace: string
}

interface Hook {
  readonly name?: string
  readonly clientConfig?: {
    readonly url?: string
    readonly service?: { readonly name?: string; readonly path?: string }
  }
}

const rbac = 'rbac.authorization.k8s.io'
// The wait for an aggregated role's rules is limited, because its selector may match no role at all.
const aggregationTimeoutMs = 5_000

/**
 * Resolves to the group's roles once the CRDs are served. An error names the file and the object that the API rejected.
 */
export async function install(
  client: Client,
  { namespace, objects, grants }: Installation,
  group: string,
  address: WebhookAddress | undefined,
  beforeWebhooks: () => unknown
): Promise<readonly BoundRole[] | undefined> {
  for (const name of new Set([namespace, ...objects.flatMap(({ object }) => object.metadata.namespace ?? [])]))
    await client.create({ apiVersion: 'v1', kind: 'Namespace', metadata: { name } }).catch(ignoreStatus(409))
  const isWebhook = ({ object }: SourcedObject): boolean => hasKindIn(webhookKinds)(object)
  const services = address?.services ?? []
  const isAliased = ({ object }: SourcedObject): boolean =>
    hasKindIn(['Service'])(object) &&
    object.metadata.namespace === namespace &&
    services.includes(object.metadata.name ?? '')
  for (const name of services) {
    const metadata = objects.filter(isAliased).find(({ object }) => object.metadata.name === name)?.object.metadata ?? {
      name,
      namespace
    }
    await client.apply({
      apiVersion: 'v1',
      kind: 'Service',
      metadata,
      spec: { type: 'ExternalName', externalName: '127.0.0.1' }
    })
  }
  const others = objects.filter(item => !isWebhook(item) && !isAliased(item))
  await applyAll(client, others, address)
  const roles = grants && (await bindRoles(client, grants, group))
  await beforeWebhooks()
  // Webhooks are installed last, because they reject requests until the program runs.
  await applyAll(client, objects.filter(isWebhook), address)
  return roles
}

async function applyAll(
  client: Client,
  objects: readonly SourcedObject[],
  address: WebhookAddress | undefined
): Promise<void> {
  for (const { source, object } of objects)
    try {
      await applyPrerequisite(client, address === undefined ? object : withWebhookAddress(object, address))
    } catch (error) {
      const isUnknown = error instanceof ApiError && error.status === 404
      const reason = isUnknown
        ? `${object.apiVersion} is not served by this Kubernetes version`
        : (error as Error).message
      throw new Error(`${source}: ${kindAndName(object)}: ${reason}`, { cause: error })
    }
}

/** Creates separate bindings, so that the ones in the manifests stay unchanged. */
async function bindRoles(client: Client, grants: readonly RoleGrant[], group: string): Promise<readonly BoundRole[]> {
  const roles: BoundRole[] = []
  for (const [at, grant] of grants.entries()) {
    const { kind, name, namespace } = grant
    const scope = namespace === undefined ? {} : { namespace }
    await client.apply({
      apiVersion: `${rbac}/v1`,
      kind: namespace === undefined ? 'ClusterRoleBinding' : 'RoleBinding',
      metadata: { name: `${group}:${at}`, ...scope },
      roleRef: { apiGroup: rbac, kind, name },
      subjects: [{ apiGroup: rbac, kind: 'Group', name: group }]
    })
    const reference = { apiVersion: `${rbac}/v1`, kind, metadata: { name, ...scope } }
    // As in any cluster, a binding may name a role that is not there.
    let role = await client.read(reference).catch(ignoreStatus(404))
    if (role?.aggregationRule !== undefined)
      role = await client
        .until(reference, item => item?.rules?.length > 0, { timeoutMs: aggregationTimeoutMs })
        .catch(() => undefined)
    roles.push({ ...grant, rules: role?.rules ?? [] })
  }
  return roles
}

export const webhooksOf = (object: KubernetesObject): readonly string[] =>
  hooksOf(object).map(hook => hook.name ?? `conversion of ${object.metadata.name}`)

export function hooksOf(object: KubernetesObject): readonly Hook[] {
  if (hasKindIn(webhookKinds)(object)) return object.webhooks ?? []
  return object.kind === 'CustomResourceDefinition' && object.spec?.conversion?.webhook
    ? [object.spec.conversion.webhook]
    : []
}

function withWebhookAddress(
  original: KubernetesObject,
  { port, ca, namespace, services }: WebhookAddress
): KubernetesObject {
  const object = structuredClone(original)
  for (const hook of hooksOf(object)) {
    const { service, url = '' } = hook.clientConfig ?? {}
    const path = service?.path ?? url.replace(/^\w+:\/\/[^/]*/, '')
    const target = services.includes(service?.name ?? '')
      ? { service: { ...service, namespace, port } }
      : { url: `https://127.0.0.1:${port}${path}` }
    Object.assign(hook, { clientConfig: { ...target, caBundle: btoa(ca) } })
  }
  return object
}

/** A `catch` handler that ignores an ApiError with this status, and rethrows anything else. */
export const ignoreStatus =
  (status: number) =>
  (error: unknown): undefined => {
    if (!(error instanceof ApiError && error.status === status)) throw error
  }
