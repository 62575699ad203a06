// Warns about deprecated volume types, and about files with overlapping paths in one volume.

import { field } from '../../../object/index.js'
import type { WarningCollector } from '../../warnings.js'
import type { ProjectedSource, Volume } from '../pod-spec-interfaces.js'

const { quote } = field

const deprecatedSources: readonly (readonly [source: string, path: string, what: string])[] = [
  ['photonPersistentDisk', 'photonPersistentDisk', 'deprecated in v1.11, non-functional in v1.16+'],
  ['gitRepo', 'gitRepo', 'deprecated in v1.11, and disabled by default in v1.33+'],
  ['scaleIO', 'scaleIO', 'deprecated in v1.16, non-functional in v1.22+'],
  ['flocker', 'flocker', 'deprecated in v1.22, non-functional in v1.25+'],
  ['storageos', 'storageOS', 'deprecated in v1.22, non-functional in v1.25+'],
  ['quobyte', 'quobyte', 'deprecated in v1.22, non-functional in v1.25+'],
  ['glusterfs', 'glusterfs', 'deprecated in v1.25, non-functional in v1.26+'],
  ['cephfs', 'cephfs', 'deprecated in v1.28, non-functional in v1.31+'],
  ['rbd', 'rbd', 'deprecated in v1.28, non-functional in v1.31+']
]

export function warnOfVolume(warnings: WarningCollector, volume: Volume): void {
  for (const [source, path, description] of deprecatedSources)
    if (volume[source] !== undefined) warnings.warn(path, description)
  const { name, configMap, secret, downwardAPI, projected } = volume
  if (configMap?.items !== undefined)
    warnOfOverlaps(warnings, name, `ConfigMap ${quote(configMap.name ?? '')}`, filesOf(configMap.items))
  if (secret?.items !== undefined)
    warnOfOverlaps(warnings, name, `Secret ${quote(secret.secretName ?? '')}`, filesOf(secret.items))
  if (downwardAPI?.items !== undefined) warnOfOverlaps(warnings, name, 'DownwardAPI', filesOf(downwardAPI.items))
  if (projected?.sources === undefined) return
  for (const source of projected.sources) {
    if (Object.keys(source).length === 0)
      warnings.messages.push(`volume ${quote(name)} (Projected) has no sources provided`)
  }
  warnOfOverlaps(warnings, name, 'Projected', projected.sources.flatMap(projectedFiles))
}

const slash = 0x2f

interface VolumeFile {
  readonly path: string
  readonly source: string
}

const filesOf = (items: readonly { path?: string }[] | undefined, source = ''): VolumeFile[] =>
  (items ?? []).map(({ path = '' }) => ({ path: trimTrailingSlashes(path), source }))

function trimTrailingSlashes(path: string): string {
  let end = path.length
  while (end > 0 && path.charCodeAt(end - 1) === slash) end--
  return path.slice(0, end)
}

const fileAt = (path: string | undefined, source: string): VolumeFile[] => (path ? filesOf([{ path }], source) : [])

const projectedFiles = ({
  configMap,
  secret,
  downwardAPI,
  serviceAccountToken,
  clusterTrustBundle: bundle,
  podCertificate
}: ProjectedSource): VolumeFile[] => [
  ...filesOf(configMap?.items, configMap && `ConfigMap ${quote(configMap.name ?? '')}`),
  ...filesOf(secret?.items, secret && `Secret ${quote(secret.name ?? '')}`),
  ...filesOf(downwardAPI?.items, 'DownwardAPI'),
  ...filesOf(serviceAccountToken === undefined ? [] : [serviceAccountToken], 'ServiceAccountToken'),
  ...(bundle === undefined
    ? []
    : fileAt(bundle.path, `ClusterTrustBundle ${quote(bundle.name ?? bundle.signerName ?? '')}`)),
  ...fileAt(podCertificate?.certificateChainPath, 'PodCertificate chain'),
  ...fileAt(podCertificate?.keyPath, 'PodCertificate key'),
  ...fileAt(podCertificate?.credentialBundlePath, 'PodCertificate credential bundle')
]

const filesMax = 256 // The maximum number of files that are compared with each other.

function warnOfOverlaps(
  warnings: WarningCollector,
  volume: string,
  description: string,
  files: readonly VolumeFile[]
): void {
  const formatFile = ({ path, source }: VolumeFile): string =>
    source === '' ? quote(path) : `${quote(path)} (${source})`
  files.slice(0, filesMax).forEach((file, index) => {
    for (const other of files.slice(0, index)) {
      const [a, b] = [`${file.path}/`, `${other.path}/`]
      if (a === '/' || b === '/' || !(a.startsWith(b) || b.startsWith(a))) continue
      warnings.messages.push(
        `volume ${quote(volume)} (${description}): overlapping paths: ${formatFile(file)} with ${formatFile(other)}`
      )
    }
  })
}
