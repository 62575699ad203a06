// Summarizes an object for the details panel: its main fields, its conditions and its history.

import { formatLabelSelector, formatSelector, parseTime, selectorOfMap } from '../../../../kubernetes/object/index.js'
import type { ClusterHistory, ClusterTime } from '../../../../observability/history/cluster/index.js'
import { getOwn } from '../../../../runtime/std/index.js'
import { hiddenText, type ObjectRecord, type TracedObject } from '../../../../runtime/trace/index.js'
import { type Difference, diffObjects } from './differences.js'
import { isCreation, originOf, type VersionOrigin } from './version-origins.js'

export interface DetailField {
  readonly name: string
  readonly text: string
  /** The store key of the object that the field refers to. */
  readonly key?: string
}

export interface ConditionView {
  readonly type: string
  readonly status: string
  readonly text: string
  /** The time since the condition's last transition, or undefined if that is unknown. */
  readonly sinceUs: number | undefined
}

const fieldsMax = 24
const textLengthMax = 160

export function detailFieldsOf(object: TracedObject): DetailField[] {
  const fields = (getOwn(fieldsByKind, object.kind) ?? genericFields)(object)
  const { labels } = object.metadata as { readonly labels?: Record<string, string> }
  const labelFields =
    labels === undefined
      ? []
      : [
          {
            name: 'Labels',
            text: Object.entries(labels)
              .map(pair => pair.join('='))
              .join(', ')
          }
        ]
  return [...fields, ...labelFields].filter(({ text }) => text !== '')
}

const text = (value: unknown): string => (value === undefined || value === null ? '' : String(value))
const joinNonEmpty = (parts: readonly unknown[]): string =>
  parts.filter(part => part !== undefined && part !== '').join(', ')

const workloadFields = ({ spec = {}, status = {} }: TracedObject): DetailField[] => [
  {
    name: 'Replicas',
    text: joinNonEmpty(
      [
        `${spec.replicas ?? 1} desired`,
        `${status.readyReplicas ?? 0} ready`,
        status.updatedReplicas !== undefined && `${status.updatedReplicas} updated`
      ].filter(part => part !== false)
    )
  },
  { name: 'Images', text: imagesOf(spec.template?.spec) },
  { name: 'Selector', text: spec.selector === undefined ? '' : formatLabelSelector(spec.selector) },
  { name: 'Strategy', text: joinNonEmpty([spec.strategy?.type ?? spec.updateStrategy?.type]) }
]

const imagesOf = (spec: TracedObject['spec']): string =>
  joinNonEmpty([...new Set((spec?.containers ?? []).map(({ image }: any) => image))])

const fieldsByKind: Readonly<Record<string, (object: TracedObject) => DetailField[]>> = {
  Deployment: workloadFields,
  ReplicaSet: workloadFields,
  StatefulSet: workloadFields,
  Pod: ({ spec = {}, status = {} }) => [
    { name: 'Node', text: text(spec.nodeName), key: `minions/${spec.nodeName}` },
    { name: 'IP', text: text(status.podIP) },
    { name: 'Images', text: imagesOf(spec) },
    { name: 'Requests', text: requestsOf(spec) },
    {
      name: 'Restarts',
      text: text(
        (status.containerStatuses ?? []).reduce(
          (sum: number, container: any) => sum + (container.restartCount ?? 0),
          0
        ) || ''
      )
    },
    { name: 'Priority', text: spec.priority ? text(spec.priority) : '' },
    {
      name: 'Node selector',
      text: spec.nodeSelector === undefined ? '' : formatSelector(selectorOfMap(spec.nodeSelector))
    }
  ],
  Node: ({ spec = {}, status = {} }) => [
    {
      name: 'Allocatable',
      text: joinNonEmpty(
        ['cpu', 'memory', 'pods'].map(name => status.allocatable?.[name] && `${status.allocatable[name]} ${name}`)
      )
    },
    {
      name: 'Taints',
      text: joinNonEmpty(
        (spec.taints ?? []).map(({ key, value, effect }: any) => `${key}${value ? `=${value}` : ''}:${effect}`)
      )
    },
    { name: 'Pod CIDR', text: text(spec.podCIDR) },
    { name: 'Kubelet', text: text(status.nodeInfo?.kubeletVersion) }
  ],
  Service: ({ spec = {} }) => [
    { name: 'Type', text: text(spec.type) },
    { name: 'Cluster IP', text: text(spec.clusterIP) },
    {
      name: 'Ports',
      text: joinNonEmpty(
        (spec.ports ?? []).map(({ port, targetPort = port, protocol }: any) =>
          `${port} → ${targetPort} ${protocol ?? ''}`.trim()
        )
      )
    },
    { name: 'Selector', text: spec.selector === undefined ? '' : formatSelector(selectorOfMap(spec.selector)) }
  ]
}

function requestsOf(spec: TracedObject['spec']): string {
  const containers: readonly any[] = spec?.containers ?? []
  return joinNonEmpty(
    containers.flatMap(({ name, resources }) =>
      Object.entries(resources?.requests ?? {}).map(
        ([resource, amount]) => `${containers.length > 1 ? `${name}: ` : ''}${amount} ${resource}`
      )
    )
  )
}

/** The fallback for other kinds: lists the fields as they are. */
function genericFields({
  apiVersion: _version,
  kind: _kind,
  metadata: _metadata,
  ...rest
}: TracedObject): DetailField[] {
  const fields: DetailField[] = []
  collect('', rest, fields)
  return fields
}

function collect(path: string, value: unknown, fields: DetailField[]): void {
  if (fields.length >= fieldsMax || path === 'status.conditions') return
  const isNested = typeof value === 'object' && value !== null && !Array.isArray(value)
  if (isNested) {
    for (const [name, part] of Object.entries(value)) collect(path === '' ? name : `${path}.${name}`, part, fields)
    return
  }
  const fullText = typeof value === 'string' ? value : (JSON.stringify(value) ?? '')
  fields.push({
    name: path,
    text: fullText.length > textLengthMax ? `${fullText.slice(0, textLengthMax - 1)}…` : fullText
  })
}

export function conditionsOf({ status }: TracedObject, clock: ClusterTime, us: number): ConditionView[] {
  const conditions: readonly any[] = Array.isArray(status?.conditions) ? status.conditions : []
  return conditions.map(({ type, status: state, reason = '', message = '', lastTransitionTime }) => ({
    type: text(type),
    status: text(state),
    text: message || reason,
    sinceUs: agoUs(lastTransitionTime, clock, us)
  }))
}

/** Returns the age of a cluster timestamp at trace time `us`. */
export function agoUs(time: unknown, clock: ClusterTime, us: number): number | undefined {
  const thenMs = typeof time === 'string' ? parseTime(time) : undefined
  if (thenMs === undefined || !clock.isKnown) return undefined
  return Math.max(0, (clock.msAt(us) - thenMs) * 1000)
}

// History ---------------------------------------------------------------------------------------------

export interface ObjectChange {
  /** This is undefined if the change was made before the recording. */
  readonly atUs: number | undefined
  readonly revision: number
  /** A `changed` object has differences, unless the record hides them. */
  readonly what: 'created' | 'changed' | 'deleted' | 'first seen' | 'restored' | 'removed by a restore'
  readonly differences: readonly Difference[]
}

const changesMax = 100

/** Returns the object's changes up to `us`, newest first. */
export function changeHistoryOf(history: ClusterHistory, key: string, us: number): ObjectChange[] {
  const versions = history.objectVersions(key)
  const changes: ObjectChange[] = []
  for (let index = versions.length - 1; index >= 0 && changes.length < changesMax; index--) {
    const version = versions[index] as ObjectRecord
    if (version.atUs > us) continue
    const before = versions[index - 1]?.object ?? undefined
    const object = version.object ?? before
    const origin = object === undefined ? 'written' : originOf(history, version, object)
    const what = kindOfChange(history, version, before, origin)
    const differences = before === undefined || version.object === null ? [] : diffObjects(before, version.object)
    // Every write changes something. If the record shows nothing, it is a heartbeat or the hidden data of a Secret.
    const isHeartbeat = before !== undefined && version.object !== null && differences.length === 0
    if (isHeartbeat && before.kind !== 'Secret') continue
    const atUs = origin === 'earlier' ? undefined : version.atUs
    changes.push({ atUs, revision: version.revision, what, differences })
  }
  return changes
}

function kindOfChange(
  history: ClusterHistory,
  version: ObjectRecord,
  before: TracedObject | undefined,
  origin: VersionOrigin
): ObjectChange['what'] {
  if (version.object === null) return origin === 'restored' ? 'removed by a restore' : 'deleted'
  if (origin === 'restored') return 'restored'
  if (before !== undefined) return 'changed'
  return origin === 'written' && isCreation(history, version, version.object) ? 'created' : 'first seen'
}

/** Returns false if applying the object would write the mask of a redacted field into the cluster. */
export const isUnredacted = (object: TracedObject): boolean =>
  !['Secret', 'Event'].includes(object.kind) || !JSON.stringify(toManifest(object)).includes(hiddenText)

/**
 * Returns the object as a manifest that a user could apply. The status is dropped, and the metadata is reduced to the
 * name, namespace, labels and annotations.
 */
export function toManifest({
  status: _status,
  metadata,
  apiVersion,
  kind,
  ...rest
}: TracedObject): Record<string, unknown> {
  const { name, namespace, labels, annotations } = metadata
  return { apiVersion, kind, metadata: { name, namespace, labels, annotations }, ...rest }
}
