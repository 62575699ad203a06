// Gives each object of the manifests one status. A workload, Service or route that no check has vouched for counts as
// untested, so a gap in the checks cannot become a pass.

import { firstNames } from '../../../../runtime/std/index.js'
import { type Finding, mergeFindings } from '../../../findings/index.js'
import type { ManifestObject } from '../../../manifests/index.js'
import { objectName } from '../../diagnosis/index.js'
import { podSpecOf } from '../application.js'
import { originOf } from '../custom-workloads.js'
import { Ledger, type LedgerEntry, type ObjectStatus } from './ledger.js'

export interface AccountedObject {
  /** Such as `service/web`, or `service/web.shop` in another namespace than `default`. */
  readonly object: string
  readonly status: ObjectStatus
  /** Sentences that explain the status. */
  readonly reasons: readonly string[]
  /** The ids that keep the run from passing, unless they are accepted. */
  readonly ids: readonly string[]
}

export interface Account {
  readonly objects: readonly AccountedObject[]
  readonly findings: readonly Finding[]
  /** These leave the run without a verdict. They are accepted as findings are. */
  readonly untested: readonly Finding[]
}

const listedNamesMax = 3
const sentencesMax = 8
const worstFirst: readonly ObjectStatus[] = ['broken', 'untested', 'exercised', 'no-effect', 'left-out', 'installed']

const routingGroup =
  /^(gateway\.networking\.k8s\.io|route\.openshift\.io|networking\.istio\.io|k8s\.nginx\.org|projectcontour\.io|getambassador\.io|apisix\.apache\.org|traefik\.(io|containo\.us))\//

/** The kind alone is not enough, because a cloud's API may have a Route or a Mapping too. */
export const isRoute = ({ apiVersion, kind }: Pick<ManifestObject, 'apiVersion' | 'kind'>): boolean =>
  kind === 'Ingress' ||
  (routingGroup.test(apiVersion) && /^(VirtualService|VirtualServer|HTTPProxy|Mapping)$|Route(TCP|UDP)?$/.test(kind))

/** Whether a custom resource asks for pods. A policy only mentions containers, and a topic has other replicas. */
export function mayRunPods({ spec }: ManifestObject): boolean {
  if (spec?.rules !== undefined || spec?.partitions !== undefined) return false
  return /"(image|imageName)":"|"(replicas|instances)":\d|"(workloadRef|chart|chartRef)":/.test(
    JSON.stringify(spec ?? {})
  )
}

const mustBeExercised = (object: ManifestObject): boolean =>
  object.kind === 'Service' || isRoute(object) || podSpecOf(object) !== undefined

export function accountFor(objects: readonly ManifestObject[], entries: readonly LedgerEntry[]): Account {
  const vouched = new Set(entries.map(({ object }) => object))
  const gaps = new Ledger()
  for (const name of objects.filter(mustBeExercised).map(objectName))
    if (!vouched.has(name)) gaps.untested(name, `Nothing exercised ${name}.`)
  const all = [...entries, ...gaps.entries]
  const byObject = Map.groupBy(all, entry => entry.object)
  return {
    objects: [...new Map(objects.map(object => [objectName(object), object]))].map(([name, object]) =>
      summarize(object, byObject.get(name) ?? [])
    ),
    findings: findingsWith('broken', all),
    untested: findingsWith('untested', all)
  }
}

function summarize(object: ManifestObject, entries: readonly LedgerEntry[]): AccountedObject {
  const status = worstFirst.find(candidate => entries.some(entry => entry.status === candidate)) ?? 'installed'
  const reasons = new Set(entries.flatMap(({ text }) => text ?? []))
  const ids = new Set(entries.flatMap(({ id }) => id ?? []))
  const origin = originOf(object)
  if (origin !== undefined) reasons.add(`${origin} ran as ${objectName(object)}.`)
  return { object: origin ?? objectName(object), status, reasons: [...reasons], ids: [...ids] }
}

function findingsWith(status: ObjectStatus, entries: readonly LedgerEntry[]): Finding[] {
  const findings = entries
    .filter(entry => entry.status === status && entry.id !== undefined)
    .map(({ id = '', text = '', object, evidence = [] }) => ({
      id,
      title: text,
      object,
      // Objects share a cause if its text differs only in their names.
      cause: text.replace(/\b[a-z]+\/[\w.:-]*\w/g, 'OBJECT'),
      evidence
    }))
  return mergeFindings(findings)
}

/** Returns the warnings about what does not keep the run from passing, but did nothing in it. */
export function describeIdleObjects(entries: readonly LedgerEntry[]): string[] {
  const idle = entries.filter(({ status }) => status === 'no-effect' || status === 'left-out')
  const unexplained = idle.filter(({ text }) => text === undefined).map(({ object }) => object)
  // Objects share a sentence if it differs only in their names.
  const byPattern = new Map<string, string[]>()
  for (const { object, text } of idle)
    if (text !== undefined) byPattern.getOrInsert(text.replace(object, 'OBJECT'), []).push(object)
  const sentences = [...byPattern].map(([pattern, [first = '', ...others]]) => {
    const likewise = others.length === 0 ? '' : ` Likewise: ${firstNames(others, listedNamesMax)}.`
    return pattern.replace('OBJECT', () => first) + likewise
  })
  const rest = sentences.length - sentencesMax
  return [
    ...sentences.slice(0, sentencesMax),
    ...(rest > 0 ? [`For ${rest} more objects without effect, see \`objects\` in -o json.`] : []),
    ...(unexplained.length > 0
      ? [`Not installed, for lack of a CRD or as a Helm hook: ${firstNames(unexplained, listedNamesMax)}.`]
      : [])
  ]
}

/** Returns the error of a run that has left these untested. */
export function describeUntested(untested: readonly Finding[]): string[] {
  if (untested.length === 0) return []
  const head =
    'a part of the application was not tested. To pass without it, use --write-accept FILE, and then --accept FILE:'
  return [[head, ...untested.map(({ id, title }) => `${id}: ${title}`)].join('\n')]
}
