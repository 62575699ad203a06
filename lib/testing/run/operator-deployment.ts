// Finds the operator's own Deployment and container in its manifests, and computes the variables that the container
// would get.
//
// The program runs on the host, so variables that describe the container's files or network are left out.

import { buildEnvironment } from '../../kubernetes/container-environment/index.js'
import type { ConfigMap, Container, EnvVar, Pod, ResourceList, Secret } from '../../kubernetes/kinds/index.js'
import { isMap } from '../../kubernetes/object/index.js'
import type { KubernetesObject } from '../client.js'
import { hasKindIn, workloadKinds } from './installed-kinds.js'
import { findOperatorGrants, isGroupGranted } from './operator-roles.js'

export interface OperatorDeployment {
  /** A Deployment, StatefulSet or DaemonSet. */
  readonly workload: KubernetesObject
  readonly container: Container
  /** The ConfigMaps and Secrets that the container's variables and volumes can refer to. */
  readonly sources: readonly KubernetesObject[]
  /** The names of the Secrets that cert-manager would create. */
  readonly issuedSecrets: readonly string[]
  /** The names of the other workloads that could have been the operator. */
  readonly alternatives: readonly string[]
}

export interface DeploymentVariables {
  readonly values: Readonly<Record<string, string>>
  /** The names of the variables that make sense only in the container. */
  readonly omitted: readonly string[]
  /** The variables, ConfigMaps and Secrets that the container requires and the manifests do not provide. */
  readonly missing: readonly string[]
}

type Variables = Readonly<Record<string, string>>

const operatorPattern = /operator|controller|manager/
const auxiliaryPattern = /(^|-)(proxy|sidecar|webhooks?|admission|cainjector|exporter|agent|ui|dashboard)$/
const containerOnlyPatterns = [
  /^(PATH|HOME|PWD|TMPDIR|TMP|TEMP|XDG_\w+|LD_\w+|SSL_CERT_(FILE|DIR))$/,
  /^(PYTHON(PATH|HOME)|NODE_(PATH|OPTIONS)|JAVA_HOME|CLASSPATH)$/,
  /^(KUBECONFIG|KUBERNETES_(MASTER|SERVICE_HOST|SERVICE_PORT)|KABUKI_\w+)$/,
  /^(https?|all|no)_proxy$/i
]
/** Programs listen on their pod's address, so it must be one that the host has. */
const loopback = '127.0.0.1'
/** The limits of a container that sets none, in a cluster without nodes. */
const defaultAllocatable: ResourceList = { cpu: '1', memory: '1Gi', 'ephemeral-storage': '1Gi' }

/** Without a `name`, it prefers a workload that has permissions on the CRDs, and then goes by the workloads' names. */
export function findOperatorDeployment(
  objects: readonly KubernetesObject[],
  name?: string
): OperatorDeployment | undefined {
  const workloads = objects.filter(hasKindIn(workloadKinds)).filter(workload => containersOf(workload).length > 0)
  const groups = objects.filter(hasKindIn(['CustomResourceDefinition'])).map(({ spec }) => spec?.group)
  const score = (workload: KubernetesObject): number => {
    const grants = findOperatorGrants(objects, [workload], { boundOnly: true })
    const managesCrds = grants.some(grant => groups.some(group => isGroupGranted(objects, grant, group)))
    return (managesCrds ? 8 : 0) + (grants.length > 0 ? 4 : 0) + scoreName(nameOf(workload))
  }
  const [workload, ...others] = workloads
    .filter(item =>
      name === undefined
        ? item.metadata.annotations?.['helm.sh/hook'] === undefined
        : workloadsNamed(workloads, name).includes(item)
    )
    .sort((a, b) => score(b) - score(a) || nameOf(a).length - nameOf(b).length)
  if (workload === undefined && name !== undefined)
    throw new Error(
      `deployment: ${name} is not in the manifests, which have ${workloads.map(nameOf).join(', ') || 'no Deployment'}`
    )
  if (workload === undefined) return undefined
  const sources = objects
    .filter(hasKindIn(['ConfigMap', 'Secret']))
    .filter(item => item.metadata.namespace === workload.metadata.namespace)
  const issuedSecrets = objects
    .filter(({ kind }) => kind === 'Certificate')
    .flatMap(({ spec }) => spec?.secretName ?? [])
  return { workload, container: chooseContainer(workload), sources, issuedSecrets, alternatives: others.map(nameOf) }
}

/** The user may give the name that a workload has in its file, before a kustomization adds a prefix. */
export function workloadsNamed(workloads: readonly KubernetesObject[], name: string): KubernetesObject[] {
  const exact = workloads.filter(item => nameOf(item) === name)
  return exact.length > 0 ? exact : workloads.filter(item => nameOf(item).endsWith(`-${name}`))
}

const nameOf = ({ metadata }: KubernetesObject): string => metadata.name ?? ''

const scoreName = (name = ''): number => (auxiliaryPattern.test(name) ? 0 : 2) + (operatorPattern.test(name) ? 1 : 0)

/** Templates often render an empty list as null, and a number or boolean without quotes. */
export function containersOf({ spec }: KubernetesObject): readonly Container[] {
  const listOf = <T>(list: readonly T[] | undefined): T[] =>
    Array.isArray(list) ? list.filter(item => Boolean(isMap(item))) : []
  return listOf<Container>(spec?.template?.spec?.containers).map(container => ({
    ...container,
    env: listOf(container.env).map(({ name, value, valueFrom }) =>
      valueFrom ? { name, valueFrom } : { name, value: String(value ?? '') }
    ),
    envFrom: listOf(container.envFrom),
    volumeMounts: listOf(container.volumeMounts)
  }))
}

function chooseContainer(workload: KubernetesObject): Container {
  const preferred = workload.spec.template.metadata?.annotations?.['kubectl.kubernetes.io/default-container']
  const score = ({ name }: Container): number =>
    (name === preferred ? 8 : 0) + (name === 'manager' ? 4 : 0) + scoreName(name)
  return containersOf(workload).reduce((best, container) => (score(container) > score(best) ? container : best))
}

/** Returns the names of the variables that the downward API sets to this field of the pod. */
export const variablesFromField = ({ env = [] }: Container, path: string): string[] =>
  env.filter(({ valueFrom }) => valueFrom?.fieldRef?.fieldPath === path).map(({ name }) => name)

/**
 * `overrides` replace the container's variables, also where `$(NAME)` refers to them. They are not part of the result.
 * A path in a volume is left out unless the volume is one of `mountedPaths`.
 */
export function resolveVariables(
  { workload, container, sources }: OperatorDeployment,
  overrides: Variables,
  mountedPaths: readonly string[] = [],
  pod: KubernetesObject = {
    ...workload.spec.template,
    metadata: { ...workload.metadata, ...workload.spec.template.metadata }
  },
  node?: KubernetesObject
): DeploymentVariables {
  const find = (kind: string, name = '') => sources.find(source => source.kind === kind && nameOf(source) === name)
  const lookup = {
    configMap: (name: string) => find('ConfigMap', name) as ConfigMap | undefined,
    secret: (name: string) => toStoredSecret(find('Secret', name))
  }
  const facts = {
    nodeName: node?.metadata.name ?? '',
    hostIp: loopback,
    podIp: loopback,
    allocatable: { ...defaultAllocatable, ...node?.status?.allocatable }
  }
  const build = (part: Pick<Container, 'env' | 'envFrom'>) =>
    buildEnvironment(pod as Pod, { ...container, env: [], envFrom: [], ...part }, {}, lookup, facts)
  const missing: string[] = []
  const isAvailable = (label: string, part: Pick<Container, 'env' | 'envFrom'>): boolean => {
    const { ok } = build(part)
    if (!ok) missing.push(label)
    return ok
  }
  const envFrom = (container.envFrom ?? []).filter(source =>
    isAvailable(source.secretRef ? `Secret ${source.secretRef.name}` : `ConfigMap ${source.configMapRef?.name}`, {
      envFrom: [source]
    })
  )
  const own = (container.env ?? []).filter(
    item => !Object.hasOwn(overrides, item.name) && isAvailable(item.name, { env: [item] })
  )
  const given = Object.entries(overrides).map(([name, value]): EnvVar => ({ name, value: value.split('$').join('$$') }))
  const result = build({ envFrom, env: [...given, ...own] })
  if (!result.ok) throw new Error(result.message)
  const entries = Object.entries(result.env).filter(([name]) => !Object.hasOwn(overrides, name))
  const omitted = entries
    .filter(([name, value]) => isContainerOnly(container, mountedPaths, name, value))
    .map(([name]) => name)
  return { values: Object.fromEntries(entries.filter(([name]) => !omitted.includes(name))), omitted, missing }
}

const isContainerOnly = (
  { volumeMounts = [] }: Container,
  mountedPaths: readonly string[],
  name: string,
  value: string
): boolean =>
  containerOnlyPatterns.some(pattern => pattern.test(name)) ||
  (volumeMounts.some(({ mountPath }) => isPathIn(value, String(mountPath))) &&
    !mountedPaths.some(path => isPathIn(value, path)))

const isPathIn = (value: string, folder: string): boolean => `${value}/`.startsWith(folder.replace(/\/*$/, '/'))

/** Returns the Secrets that the variables can come from. They need not be installed in the cluster. */
export const secretsOf = ({ sources }: OperatorDeployment): Secret[] =>
  sources.filter(hasKindIn(['Secret'])).flatMap(secret => toStoredSecret(secret) ?? [])

function toStoredSecret(secret: KubernetesObject | undefined): Secret | undefined {
  const encoded = Object.entries(secret?.stringData ?? {}).map(([key, value]) => [
    key,
    Buffer.from(String(value)).toString('base64')
  ])
  return secret && ({ ...secret, data: { ...secret.data, ...Object.fromEntries(encoded) } } as Secret)
}
