// Formats the default output of `kabuki status`: leaders, problems and what runs where.

import { type FloodResults, formatFloodResults, warningLines } from '../../lib/faults/index.js'
import { dataDirDefault, kabukiCommand } from '../../lib/hosts/threads/index.js'
import {
  type ActorLine,
  type ClusterStatus,
  type ClusterStatusReport,
  foldNodeProblems,
  foldOverloadedPods,
  type MachineStatus,
  type Problem,
  selectProblems,
  versionHint
} from '../../lib/kubernetes/health/index.js'
import { machineOf } from '../../lib/runtime/actor/index.js'
import {
  firstLines,
  formatCount,
  formatDuration,
  formatWrappedList,
  toPrintableLine,
  truncateToWidth,
  wrapText
} from '../../lib/runtime/std/index.js'
import { wrapHints } from '../npx-prefix.js'
import { renderExternalNodes } from './external-nodes.js'
import { leadersByComponent } from './leaders.js'
import { hasNodeGroups, type NodeLine, renderNodeGroups } from './node-groups.js'

const labelWidth = 13
const machinesMax = 12 // With more machines, similar ones share a line.
const problemsMax = 20 // `--all` shows more.
const faultsMax = 8
const detailLengthMax = 180
const indent = '  '
const mib = 1 << 20
const unlistedActors = ['controller', 'container', 'containers', 'shim', 'simulated-shim', 'runc']
const remappedPortsMax = 6 // `--all` shows more.

export const quickTimingText = 'quick: no rate limits, and shorter waits than Kubernetes has'

export function renderOverview(status: ClusterStatusReport, width = 80, dataDir = dataDirDefault): string {
  const { id, pid, memory, api, etcd, keptIn, kubeconfig, clusterTime, timeScale } = status
  const folded = foldOverloadedPods(foldNodeProblems(status.problems, status.machines))
  const problems = problemLines(folded, width - labelWidth, dataDir)
  const hint = versionHint(status.actors)
  const lines: [label: string, words: readonly string[]][] = [
    [
      'cluster',
      [id, `up ${formatDuration(status.clusterUptimeMs)}`, `pid ${pid}`, `${Math.round(memory.rssBytes / mib)} MiB`]
    ],
    ['kubernetes', [status.kubernetesVersion]],
    ['timing', status.timing === 'quick' ? [quickTimingText] : []],
    ['api', status.advertised === undefined ? [api] : [api, status.advertised]],
    // The endpoints stay on one line, so that the user can copy them.
    ['etcd', etcd.length === 0 ? [] : [etcd.join(',')]],
    ['stored in', keptIn === '' ? [] : [keptIn]],
    ['members', formatMembers(status)],
    ['kubeconfig', [kubeconfig]],
    ['cluster time', [timeScale === 1 ? clusterTime : `${clusterTime}, at ${timeScale} times real time`]],
    ['dns', status.actors.filter(({ actor }) => actor === 'dns').flatMap(formatDnsState)],
    ['moved ports', remappedPorts(status)],
    [
      'leaders',
      [...leadersByComponent(status)].map(
        ([component, addresses]) => `${component} ${addresses.map(machineOf).join(' and ')}`
      )
    ]
  ]
  return [
    ...lines
      .filter(([, items]) => items.length > 0)
      .map(([label, items]) => formatWrappedList(label.padEnd(labelWidth), items, width)),
    ...faultLines(status, width - labelWidth).map((text, at) => (at === 0 ? 'faults' : '').padEnd(labelWidth) + text),
    ...(problems.length === 0
      ? ['problems     none']
      : problems.map((text, at) => (at === 0 ? 'problems' : '').padEnd(labelWidth) + text)),
    ...missingLines(status, width - labelWidth, dataDir).map(
      (text, at) => (at === 0 ? 'missing' : '').padEnd(labelWidth) + text
    ),
    ...(hint === undefined ? [] : wrapHints(hint, width - labelWidth).split('\n')).map(
      (text, at) => (at === 0 ? 'hint' : '').padEnd(labelWidth) + text
    ),
    '',
    ...machineLines(status, width),
    ...(status.foreignNodes === undefined ? [] : ['', renderExternalNodes(status.foreignNodes, machinesMax)])
  ].join('\n')
}

export const formatMembers = ({ members = [] }: ClusterStatusReport): string[] =>
  members.map(
    ({ number, address, host, state, isSelf }) => `${number} ${address ?? host} ${isSelf ? '(this one)' : state}`
  )

const formatDnsState = ({ state, onDemand, restarts }: ActorLine): string[] =>
  state === 'down' && onDemand === true && restarts === 0
    ? ['starts on first use']
    : [state === 'held' ? 'held down' : state, ...(restarts === 0 ? [] : [`restarted ${formatTimes(restarts)}`])]

/**
 * Returns the host ports that programs on this machine must use instead of pod and service ports. Those of the Ingress
 * and of load balancers come first, and are not cut off.
 */
function remappedPorts({ actors }: ClusterStatus): readonly string[] {
  const fabric = actors.filter(({ hostFacingMoves }) => hostFacingMoves !== undefined)
  const moves = [...fabric, ...actors].flatMap(({ moved }) =>
    typeof moved === 'string' && moved !== '' ? moved.split(', ') : []
  )
  return firstLines([...new Set(moves)], Math.max(remappedPortsMax, Number(fabric[0]?.hostFacingMoves ?? 0)))
}

const nameIn = (address: string): string => address.slice(address.indexOf('/') + 1)

function faultLines({ faults }: ClusterStatus, width: number): string[] {
  const lines = faults
    .slice(0, faultsMax)
    .flatMap(({ id, text, flood }) => [
      truncateToWidth(toPrintableLine(`${id}: ${text}`), width),
      ...floodLines(flood, width)
    ])
  const more = faults.length <= faultsMax ? [] : [`and ${faults.length - faultsMax} more: \`kabuki chaos list\``]
  return [
    ...lines,
    ...more,
    ...warningLines(faults).flatMap(line => wrapHints(toPrintableLine(line), width).split('\n'))
  ]
}

function floodLines(flood: FloodResults | undefined, width: number): string[] {
  if (flood === undefined) return []
  const lines = wrapText(toPrintableLine(formatFloodResults(flood)), width - indent.length).split('\n')
  return lines.map(line => indent + line)
}

function problemLines(problems: readonly Problem[], width: number, dataDir: string): string[] {
  const linesOf = (text: string): string[] =>
    wrapHints(toPrintableLine(text), width - indent.length)
      .split('\n')
      .map(line => (line.startsWith('`') ? line : truncateToWidth(line, width - indent.length)))
  const lines = selectProblems(problems, problemsMax).flatMap(({ text, detail, resume }) => {
    const [first = '', ...rest] = linesOf(
      resume === undefined ? text : `${text}: \`${kabukiCommand(`chaos resume ${resume}`, dataDir)}\``
    )
    const detailLines = detail === undefined ? [] : linesOf(truncateToWidth(toPrintableLine(detail), detailLengthMax))
    return [first, ...[...rest, ...detailLines].map(line => indent + line)]
  })
  return problems.length <= problemsMax
    ? lines
    : [...lines, `and ${problems.length - problemsMax} more: \`kabuki status --all\``]
}

function missingLines({ missing = [] }: ClusterStatusReport, width: number, dataDir: string): string[] {
  const gaps = problemLines(
    missing.map(text => ({ kind: 'network', subject: 'network', level: 'bad', text })),
    width,
    dataDir
  )
  return missing.length === 0
    ? []
    : [...gaps, `\`${kabukiCommand('node routes', dataDir)}\` prints the commands to run`]
}

function machineLines({ machines, actors }: ClusterStatus, width: number): string[] {
  const actorsByMachine = Map.groupBy(actors, ({ address }) => machineOf(address))
  if (!hasNodeGroups(machines)) return machineRows(machines, actorsByMachine, width)
  const others = machines.filter(({ pool }) => pool === undefined)
  const nodes = machines.filter(({ pool }) => pool !== undefined)
  const nodeLines = nodes.map(node => nodeLineOf(node, actorsByMachine.get(node.name) ?? []))
  return [...machineRows(others, actorsByMachine, width), '', renderNodeGroups(nodeLines, width)]
}

function nodeLineOf(node: MachineStatus, actors: readonly ActorLine[]): NodeLine {
  const { load } = summarizeActors(actors)
  const components = actors.filter(({ actor }) => !unlistedActors.includes(actor))
  const restarts = components.reduce((sum, component) => sum + component.restarts, 0)
  return { ...node, load: load && { unit: load.unit, count: load.max }, restarts }
}

function machineRows(
  machines: readonly MachineStatus[],
  actorsByMachine: ReadonlyMap<string, readonly ActorLine[]>,
  width: number
): string[] {
  const rows: Row[] = []
  for (const { name, state } of machines) {
    const runs = summarizeActors(actorsByMachine.get(name) ?? [])
    const before = rows.at(-1)
    const isSimilar =
      before?.state === state &&
      before.components.join() === runs.components.join() &&
      before.load?.unit === runs.load?.unit
    if (before !== undefined && isSimilar && machines.length > machinesMax) mergeIntoRow(before, name, runs.load)
    else rows.push({ first: name, last: name, state, ...runs })
  }
  const named = rows.map(({ first, last, state, components, load }) => ({
    name: first === last ? first : `${first} to ${last}`,
    state,
    runs: load === undefined ? components : [...components, formatLoad(load)]
  }))
  const nameWidth = Math.max(7, ...named.map(({ name }) => name.length))
  const heading = (name: string, state: string): string => `${name.padEnd(nameWidth)}   ${state.padEnd(6)}   `
  return [
    `${heading('MACHINE', 'STATE')}RUNS`,
    ...named.map(({ name, state, runs }) => formatWrappedList(heading(name, state), runs, width))
  ]
}

/** One machine, or several that differ only in their number of pods or containers. */
interface Row extends MachineContents {
  readonly first: string
  last: string
  readonly state: string
  load: Load | undefined
}

interface MachineContents {
  readonly components: readonly string[]
  readonly load: Load | undefined
}

interface Load {
  readonly unit: 'pod' | 'container'
  readonly min: number
  readonly max: number
}

function mergeIntoRow(row: Row, name: string, load: Load | undefined): void {
  row.last = name
  if (row.load === undefined || load === undefined) return
  row.load = { unit: load.unit, min: Math.min(row.load.min, load.min), max: Math.max(row.load.max, load.max) }
}

const formatLoad = ({ unit, min, max }: Load): string =>
  min === max ? formatCount(max, unit) : `${min} to ${max} ${unit}s`

function summarizeActors(actors: readonly ActorLine[]): MachineContents {
  const running = actors.filter(({ state }) => state === 'running' || state === 'paused')
  const count = (name: string): number => running.filter(({ actor }) => actor === name).length
  const components = running.filter(({ actor }) => !unlistedActors.includes(actor))
  const kubelet = running.find(({ actor }) => actor === 'kubelet')
  const load = (unit: Load['unit'], number: number): Load => ({ unit, min: number, max: number })
  return {
    components: [
      ...components.map(({ address, restarts }) =>
        restarts === 0 ? nameIn(address) : `${nameIn(address)} (restarted ${formatTimes(restarts)})`
      ),
      ...(count('controller') === 0 ? [] : [formatCount(count('controller'), 'controller')])
    ],
    load:
      kubelet?.runtime === 'simulated'
        ? load('pod', Number(kubelet.pods))
        : kubelet?.runtime !== undefined || count('container') > 0
          ? load('container', count('container'))
          : undefined
  }
}

const formatTimes = (count: number): string => (count === 1 ? 'once' : `${count} times`)
