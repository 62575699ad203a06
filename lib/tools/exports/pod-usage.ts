// Annotates exported pods with the usage that `kubectl top pods` showed. The two commands ran at different times, so a
// row may have no pod, and a pod no row. Templates get no usage, because a new pod takes over no other's load.

import type { Container, Pod } from '../../kubernetes/kinds/index.js'
import { cpuUsageAnnotation, memoryUsageAnnotation } from '../../kubernetes/names/index.js'
import { milliValue, quantity, unitValue } from '../../kubernetes/object/index.js'
import { firstNames, formatCount } from '../../runtime/std/index.js'
import { errorAt } from '../manifests/index.js'
import type { ObjectSet } from './object-set.js'
import { annotate, containersIn, isActive, isFinished } from './pod-specs.js'
import { splitUsage } from './usage-shares.js'
import { type UsageRow, type UsageTable, usageCommand } from './usage-table.js'

interface UsageCounts {
  readonly podsWithRow: number
  /** Only running pods count, because no others can have a row. */
  readonly podsWithoutRow: number
  /** The rows whose pod or container the export lacks. */
  readonly unmatchedRows: number
}

interface Match {
  readonly file: string
  readonly row: UsageRow
  /** A row without a namespace can fit several. */
  readonly pods: readonly Pod[]
  readonly container: string | undefined
}

/** The rows of one pod, by container. The key is undefined for the pod's total. */
type PodRows = Map<string | undefined, UsageRow>
/** The keys are both `NAME` and `NAMESPACE/NAME`. */
type PodIndex = ReadonlyMap<string | undefined, readonly Pod[]>

const listedNamespacesMax = 3
const resources = [
  {
    name: 'cpu',
    annotation: cpuUsageAnnotation,
    unit: 'm',
    usedIn: (row: UsageRow) => row.milliCores,
    parse: (text: string) => milliValue(quantity(text))
  },
  {
    name: 'memory',
    annotation: memoryUsageAnnotation,
    unit: 'Mi',
    usedIn: (row: UsageRow) => row.mebibytes,
    parse: (text: string) => unitValue(quantity(text)) / 2 ** 20
  }
] as const

/** Returns a summary. It throws if a table is not of this export, or if the usage of a pod is in doubt. */
export function applyUsage(objects: ObjectSet, tables: readonly UsageTable[]): string {
  const pods = objects.list('Pod').filter(pod => !isFinished(pod))
  const index: PodIndex = new Map([
    ...Map.groupBy(pods, ({ metadata }) => metadata.name),
    ...Map.groupBy(pods, ({ metadata }) => `${metadata.namespace}/${metadata.name}`)
  ])
  const matches = tables.flatMap(table => matchTable(table, index))
  const rowsByPod = groupByPod(matches)
  for (const [pod, rows] of rowsByPod) annotateUsage(pod, rows)
  const running = pods.filter(pod => isActive(pod) && pod.status?.phase === 'Running')
  const counts = {
    podsWithRow: rowsByPod.size,
    podsWithoutRow: running.filter(pod => !rowsByPod.has(pod)).length,
    unmatchedRows: tables.reduce((sum, { rows }) => sum + rows.length, 0) - matches.length
  }
  return describeUsage(counts)
}

function describeUsage({ podsWithRow, podsWithoutRow, unmatchedRows }: UsageCounts): string {
  const exceptions = [
    ...(podsWithoutRow === 0 ? [] : [`has no row for ${formatCount(podsWithoutRow, 'running pod')}`]),
    ...(unmatchedRows === 0 ? [] : [`has ${formatCount(unmatchedRows, 'row')} without a match`])
  ]
  const opening = `The output of kubectl top sets the usage of ${formatCount(podsWithRow, 'pod')}.`
  return exceptions.length === 0 ? opening : `${opening} It ${exceptions.join(', and ')}.`
}

/** Without a header, two names are read in the way that fits more rows. */
function matchTable({ file, rows }: UsageTable, index: PodIndex): Match[] {
  const read = (assumesNamespace: boolean): Match[] =>
    rows.flatMap(row => {
      const [namespace, name, container] = (row.hasNamespace ?? assumesNamespace) ? row.names : ['', ...row.names]
      const named = index.get(namespace ? `${namespace}/${name}` : name) ?? []
      const pods = named.filter(({ spec }) => container === undefined || containersIn(spec).some(isNamed(container)))
      return pods.length === 0 ? [] : { file, row, pods, container }
    })
  const withNamespace = read(true)
  const withContainer = read(false)
  const matches = withContainer.length > withNamespace.length ? withContainer : withNamespace
  if (matches.length === 0)
    throw errorAt({ file }, `no row matches a pod of the export: save ${usageCommand} together with a new export`)
  if (withContainer.length === withNamespace.length && matches.some(({ row }) => row.hasNamespace === undefined))
    throw errorAt({ file }, 'the first column can hold namespaces or pods: save the table without --no-headers')
  return matches
}

const isNamed =
  (name: string) =>
  (container: Container): boolean =>
    container.name === name

/** Tables may overlap, as long as they agree. */
function groupByPod(matches: readonly Match[]): Map<Pod, PodRows> {
  const rowsByPod = new Map<Pod, PodRows>()
  for (const match of matches) {
    const { file, row, container } = match
    const pod = requireOnePod(match)
    const rows = rowsByPod.getOrInsertComputed(pod, () => new Map())
    const earlier = rows.getOrInsert(container, row)
    const isMixed = rows.size > 1 && rows.has(undefined)
    if (isMixed || resources.some(({ usedIn }) => usedIn(earlier) !== usedIn(row)))
      throw errorAt(
        { file, line: row.line },
        `an earlier row already gives the usage of pod ${pod.metadata.namespace}/${pod.metadata.name}: pass only one sample`
      )
  }
  return rowsByPod
}

function requireOnePod({ file, row: { line }, pods }: Match): Pod {
  const pod = pods[0] as Pod
  if (pods.length === 1) return pod
  const namespaces = pods.map(({ metadata }) => String(metadata.namespace))
  throw errorAt(
    { file, line },
    `several namespaces have a pod ${pod.metadata.name} (${firstNames(namespaces, listedNamespacesMax)}): use ${usageCommand}`
  )
}

function annotateUsage(pod: Pod, rows: PodRows): void {
  const total = rows.get(undefined)
  const sidecars = pod.spec.initContainers?.filter(({ restartPolicy }) => restartPolicy === 'Always') ?? []
  const containers = [...sidecars, ...pod.spec.containers]
  const names = total === undefined ? [...rows.keys()] : containers.map(({ name }) => name)
  for (const { name, annotation, unit, usedIn, parse } of resources) {
    const claimants = containers.map(({ resources: { requests, limits } = {} }) => ({
      request: parse(requests?.[name] ?? '0'),
      limit: parse(limits?.[name] ?? '0') || Number.POSITIVE_INFINITY
    }))
    const amounts = total === undefined ? [...rows.values()].map(usedIn) : splitUsage(usedIn(total), claimants)
    annotate(pod, annotation, amounts.map((amount, at) => `${names[at]}=${amount}${unit}`).join())
  }
}
