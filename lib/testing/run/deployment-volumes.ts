// Works out which volumes of the operator's container kabuki can provide, and which files they hold.

import { posix } from 'node:path'
import type { KeyToPath, Volume } from '../../kubernetes/kinds/index.js'
import type { KubernetesObject } from '../client.js'
import type { OperatorDeployment } from './operator-deployment.js'

export interface VolumeSource {
  readonly kind: 'ConfigMap' | 'Secret'
  readonly name?: string | undefined
  readonly items?: readonly KeyToPath[]
  readonly optional?: boolean
}

export interface DeploymentVolume {
  readonly path: string
  readonly subPath: string
  /** This is empty for an emptyDir. */
  readonly sources: readonly VolumeSource[]
  readonly defaultMode: number
  /** What the volume has in a pod and kabuki does not provide, such as `hostPath`. */
  readonly unsupported: readonly string[]
}

export interface VolumeFile {
  readonly content: Buffer
  readonly mode: number
}

const fileMode = 0o644
const certificateKeys = ['tls.crt', 'tls.key', 'ca.crt']
/** In-cluster login provides these files. */
const accountPattern = /^(\/var)?\/run\/secrets\/kubernetes\.io\/serviceaccount/

/** A volume comes before those that are mounted inside it. */
export function volumesOf({ workload, container }: OperatorDeployment): DeploymentVolume[] {
  const volumes: readonly (Volume | null)[] = [workload.spec.template.spec.volumes ?? []].flat()
  const mounts = (container.volumeMounts ?? []).map(({ name, mountPath, subPath, subPathExpr }): DeploymentVolume => {
    const { name: _, ...volume } =
      volumes.find(item => item?.name === name) ?? ({ name, persistentVolumeClaim: {} } as Volume)
    const parts = subPathExpr ? [{ subPathExpr }] : [volume.projected?.sources ?? volume].flat()
    const entries = parts.flatMap(part => Object.entries(part ?? {}))
    return {
      path: posix.resolve('/', String(mountPath)),
      subPath: String(subPath ?? ''),
      sources: entries.flatMap(([type, source]) => toSource(type, source) ?? []),
      defaultMode: (volume.secret ?? volume.configMap ?? volume.projected)?.defaultMode ?? fileMode,
      unsupported: entries.map(([type]) => type).filter(type => !['secret', 'configMap', 'emptyDir'].includes(type))
    }
  })
  return mounts.filter(({ path }) => !accountPattern.test(path)).sort((a, b) => a.path.length - b.path.length)
}

function toSource(type: string, value: unknown): VolumeSource | undefined {
  const source = (value ?? {}) as Omit<VolumeSource, 'kind'> & { readonly secretName?: string }
  if (type === 'secret') return { ...source, kind: 'Secret', name: source.secretName ?? source.name }
  return type === 'configMap' ? { ...source, kind: 'ConfigMap' } : undefined
}

export const isProvided = ({ sources, unsupported }: DeploymentVolume): boolean =>
  sources.length > 0 || unsupported.length === 0

/**
 * Returns the object in the manifests, or else a Secret with `certificate` if an issuer such as cert-manager would
 * create it. An operator that issues its own certificate must be able to start without it, so its Secret is optional or
 * is in the manifests.
 */
export function initialObjectOf(
  { sources, issuedSecrets }: OperatorDeployment,
  { path }: DeploymentVolume,
  { kind, name = '', optional }: VolumeSource,
  certificate: Readonly<Record<string, string>>
): KubernetesObject | undefined {
  const found = sources.find(item => item.kind === kind && item.metadata.name === name)
  const looksIssued =
    found === undefined && !optional && /(^|[^a-z])(cert(ificate)?s?|tls)([^a-z]|$)/.test(`${name} ${path}`)
  const isIssued = kind === 'Secret' && (issuedSecrets.includes(name) || looksIssued)
  return isIssued ? { apiVersion: 'v1', kind, metadata: { name }, stringData: certificate } : found
}

/** Returns the files by their paths in the volume, and the required objects and keys that are missing. */
export function projectVolume(
  { sources, defaultMode }: DeploymentVolume,
  objectOf: (source: VolumeSource) => KubernetesObject | undefined
): { readonly files: ReadonlyMap<string, VolumeFile>; readonly missing: readonly string[] } {
  const files = new Map<string, VolumeFile>()
  const missing: string[] = []
  for (const source of sources) {
    const object = objectOf(source)
    if (object === undefined && !source.optional) missing.push(`${source.kind} ${source.name}`)
    if (object === undefined) continue
    const data = dataOf(object)
    const items: readonly KeyToPath[] = source.items?.length
      ? source.items
      : [...data.keys()].map(key => ({ key, path: key }))
    for (const { key, path, mode } of items) {
      const content = data.get(key)
      if (content !== undefined) files.set(path, { content, mode: mode ?? defaultMode })
      else if (!source.optional) missing.push(`the key ${key} of ${source.kind} ${source.name}`)
    }
  }
  return { files, missing }
}

/** Returns the required objects and keys that the manifests lack. */
export function missingFromManifests(deployment: OperatorDeployment, volume: DeploymentVolume): readonly string[] {
  const certificate = Object.fromEntries(certificateKeys.map(key => [key, '']))
  return projectVolume(volume, source => initialObjectOf(deployment, volume, source, certificate)).missing
}

function dataOf({ kind, data, binaryData, stringData }: KubernetesObject): Map<string, Buffer> {
  const decode = (values: object | undefined, encoding: BufferEncoding) =>
    Object.entries(values ?? {}).map(([key, value]) => [key, Buffer.from(String(value ?? ''), encoding)] as const)
  return new Map([
    ...decode(data, kind === 'Secret' ? 'base64' : 'utf8'),
    ...decode(binaryData, 'base64'),
    ...decode(stringData, 'utf8')
  ])
}
