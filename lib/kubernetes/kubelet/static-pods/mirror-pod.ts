// Builds the mirror pod that represents a static pod in the API (pkg/kubelet/config/common.go). A hash annotation shows
// whether it still matches its manifest.

import type { TextFile } from '../../../io/text-files/index.js'
import { sha256 } from '../../../runtime/std/index.js'
import type { Node, Pod } from '../../kinds/index.js'
import { formatMicroTime, writeJson } from '../../object/index.js'
import { parseManifest } from './manifests.js'

export type PodSource = 'file' | 'http'
export type MirrorPod = Omit<Pod, 'apiVersion' | 'kind'>

export interface MirrorPodsResult {
  readonly mirrors: readonly MirrorPod[]
  /** The reason why some or all pods of the manifest were skipped. */
  readonly fault?: string
}

const hashAnnotation = 'kubernetes.io/config.hash'
const mirrorAnnotation = 'kubernetes.io/config.mirror'
const sourceAnnotation = 'kubernetes.io/config.source'
const hashLength = 32

export const isMirror = ({ metadata }: Pod): boolean => metadata.annotations?.[mirrorAnnotation] !== undefined
export const hashOf = ({ metadata }: MirrorPod): string | undefined => metadata.annotations?.[hashAnnotation]
export const sourceOf = ({ metadata }: MirrorPod): PodSource =>
  metadata.annotations?.[sourceAnnotation] === 'http' ? 'http' : 'file'

/**
 * A file must contain a Pod. A URL may return a Pod, a PodList or nothing. As in upstream, only the first document is
 * used.
 */
export function mirrorsOf(manifest: TextFile, source: PodSource, node: string): MirrorPodsResult {
  const objects = parseManifest(manifest)
  if (typeof objects === 'string') return { mirrors: [], fault: objects }
  const [first, ...others] = objects as readonly { readonly kind?: unknown; readonly items?: unknown }[]
  if (first === undefined && source === 'http') return { mirrors: [] }
  const isList = source === 'http' && first?.kind === 'PodList'
  const pods = isList ? (first.items ?? []) : [first]
  if (!Array.isArray(pods) || !pods.every(isPod) || !(isList || first?.kind === 'Pod'))
    return {
      mirrors: [],
      fault: `it is no Pod with a name and a spec${source === 'http' ? ', nor a PodList of such' : ''}`
    }
  const mirrors = pods.map(pod => {
    // Each pod of a list is hashed separately, so that changing one leaves the others running.
    const hash = digestOf(`${node}\n${manifest.file}\n${source === 'file' ? manifest.text : writeJson(pod)}`)
    return mirrorOf(pod, source, hash, node)
  })
  return others.length === 0 ? { mirrors } : { mirrors, fault: 'only its first document counts' }
}

/** Prepares a mirror pod for creation by adding the Node as its owner and the time at which it was seen. */
export const withNodeOwner = (
  { metadata, spec }: MirrorPod,
  { metadata: { name = '', uid = '' } }: Node,
  nowMs: number
): MirrorPod => ({
  metadata: {
    ...metadata,
    annotations: { ...metadata.annotations, 'kubernetes.io/config.seen': formatMicroTime(nowMs) },
    ownerReferences: [{ apiVersion: 'v1', kind: 'Node', name, uid, controller: true }]
  },
  spec
})

function isPod(value: unknown): value is MirrorPod {
  const { metadata, spec } = (value ?? {}) as Partial<MirrorPod>
  return (
    typeof metadata?.name === 'string' &&
    typeof spec === 'object' &&
    spec !== null &&
    Array.isArray(spec.tolerations ?? [])
  )
}

function mirrorOf({ metadata, spec }: MirrorPod, source: PodSource, hash: string, node: string): MirrorPod {
  return {
    metadata: {
      ...metadata,
      name: `${metadata.name}-${node}`,
      namespace: metadata.namespace || 'default',
      annotations: {
        ...metadata.annotations,
        [hashAnnotation]: hash,
        [mirrorAnnotation]: hash,
        [sourceAnnotation]: source
      }
    },
    spec: {
      ...spec,
      nodeName: node,
      ...(source === 'file' && {
        tolerations: [...(spec.tolerations ?? []), { operator: 'Exists', effect: 'NoExecute' }]
      })
    }
  }
}

const digestOf = (text: string): string => sha256(text).toHex().slice(0, hashLength)
