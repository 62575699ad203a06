// Defines where the local provisioner's volumes are, and how a node is asked to delete the files of one.
//
// The request is an annotation on the Node, which the kubelet removes when the files are gone. It therefore waits for a
// node that is down, and a restore withdraws it together with the deletion that caused it.

import type { Node, PersistentVolume } from '../kinds/index.js'
import { faultyProvisioner } from '../names/index.js'
import { dns1123SubdomainErrors } from '../object/index.js'
import { localVolumesPath, volumeAnnotations } from './binding.js'

/**
 * The names of the local provisioner in kind, minikube and Docker Desktop. Manifests written for those tools use these
 * names in their storage classes. The last one is kabuki's own, and the kubelet mounts its volumes differently.
 */
export const localProvisioners: ReadonlySet<string> = new Set([
  'rancher.io/local-path',
  'k8s.io/minikube-hostpath',
  'docker.io/hostpath',
  faultyProvisioner
])

export interface LocalVolume {
  readonly node: string
  /** The volume's name on the node. */
  readonly name: string
}

const deletionPrefix = 'kabuki.dev/delete-volume-'

/** A faulty volume's name differs from that of a hostPath with the same path, which must not reach its files. */
export const localVolumeName = (path: string, isFaulty: boolean): string => `${isFaulty ? 'faulty' : 'host'}${path}`

const isLocalVolumeName = (name: string): boolean =>
  [false, true].some(isFaulty => name.startsWith(localVolumeName(`${localVolumesPath}/`, isFaulty)))

export const localPath = ({ spec }: PersistentVolume): string | undefined =>
  (spec.local as { readonly path?: string } | undefined)?.path

export const nodeOfVolume = ({ spec }: PersistentVolume): string | undefined =>
  spec.nodeAffinity?.required?.nodeSelectorTerms[0]?.matchExpressions?.[0]?.values?.[0]

/** Returns undefined unless a local provisioner made the volume. Its node may be an external one. */
export function localVolumeOf(volume: PersistentVolume): LocalVolume | undefined {
  const provisioner = volume.metadata.annotations?.[volumeAnnotations.provisionedBy] ?? ''
  const node = nodeOfVolume(volume) ?? ''
  const path = volume.spec.hostPath?.path ?? localPath(volume) ?? ''
  const name = localVolumeName(path, provisioner === faultyProvisioner)
  const isLocal =
    localProvisioners.has(provisioner) && dns1123SubdomainErrors(node).length === 0 && isLocalVolumeName(name)
  return isLocal ? { node, name } : undefined
}

/** This is the only state in which Kubernetes deletes a volume's files. */
export const isReleasedForDeletion = ({ spec, status }: PersistentVolume): boolean =>
  status?.phase === 'Released' && spec.persistentVolumeReclaimPolicy === 'Delete'

/** The value of this annotation is the volume's name on the node. */
export const deletionAnnotationOf = ({ metadata }: PersistentVolume): string => `${deletionPrefix}${metadata.uid}`

/** A request can name only a provisioned volume, and never the node's hostPaths. */
export const deletionRequestsOf = ({ metadata }: Node): [annotation: string, name: string][] =>
  Object.entries(metadata.annotations ?? {}).filter(
    ([annotation, name]) => annotation.startsWith(deletionPrefix) && isLocalVolumeName(name)
  )
