// Formats the default output of `kabuki status`: leaders, problems and what runs where.

import { dataDirDefault, kabukiCommand } from '../../lib/cluster/index.js'
import { warningLines } from '../../lib/faults/index.js'
import { type ActorLine, type ClusterStatus, type JudgedStatus, type Problem, versionHint } from '../../lib/kubernetes/health/index.js'
import { machineOf } from '../../lib/runtime/actor/index.js'
import { counted, firstLines, fitted, folded, formatDuration, listed, printableLine } from '../../lib/runtime/std/index.js'
import { renderForeignNodes } from './foreign-nodes.js'

const labelWidth = 13
const machinesMax = 12 // With more machines, similar ones share a line.
const wrongMax = 20 // `--all` shows more.
const faultsMax = 8
const detailLengthMax = 180
const indent = '  '
const mib = 1 << 20
const movedShownMax = 6 // `--all` shows more.

export function renderOverview(status: JudgedStatus, width = 80, dataDir = dataDirDefault): string {
  const { id, pid, uptimeMs, memory, api, etcd, keptIn, kubeconfig, clusterTime, timeScale, leaders } = status
  const wrong = wrongLines(status.problems, width - labelWidth, dataDir)
  const hint = versionHint(status.actors)
  const lines: [label: string, words: readonly string[]][] = [
    ['cluster', [id, `up ${formatDuration(uptimeMs)}`, `pid ${pid}`, `${Math.round(memory.rssBytes / mib)} MiB`]],
    ['kubernetes', [status.kubernetesVersion ?? []].flat()],
    ['api', status.advertised === undefined ? [api] : [api, status.advertised]],
    ['etcd', etcd.length === 0 ? [] : [etcd.join(',')]], // The endpoints stay on one line, so that the user can copy them.
    ['stored in', keptIn === '' ? [] : [keptIn]],
    ['members', memberWords(status)],
    ['kubeconfig', [kubeconfig]],
    ['cluster time', [timeScale === 1 ? clusterTime : `${clusterTime}, at ${timeScale} times real time`]],
    ['dns', status.actors.filter(({ actor }) => actor === 'dns').flatMap(dnsWords)],
    ['moved ports', [...firstLines(movedIn(status), movedShownMax)]],
    ['leaders', Object.entries(leaders).map(([component, address]) => `${component} ${machineOf(address)}`)]
  ]
  return [
    ...lines.filter(([, words]) => words.length > 0).map(([label, words]) => listed(label.padEnd(labelWidth), words, width)),
    ...faultLines(status, width - labelWidth).map((text, at) => (at === 0 ? 'faults' : '').padEnd(labelWidth) + text),
    ...(wrong.length === 0 ? ['problems     none'] : wrong.map((text, at) => (at === 0 ? 'problems' : '').padEnd(labelWidth) + text)),
    ...missingLines(status, width - labelWidth, dataDir).map((text, at) => (at === 0 ? 'missing' : '').padEnd(labelWidth) + text),
    ...(hint === undefined ? [] : folded(hint, width - labelWidth).split('\n')).map(
      (text, at) => (at === 0 ? 'hint' : '').padEnd(labelWidth) + text
    ),
    '',
    ...machineLines(status, width),
    ...(status.foreignNodes === undefined ? [] : ['', renderForeignNodes(status.foreignNodes, machinesMax)])
  ].join('\n')
}

export const memberWords = ({ members = [] }: JudgedStatus): string[] =>
  members.map(({ number, address, host, state, isSelf }) => `${number} ${address ?? host} ${isSelf ? '(this one)' : state}`)

const dnsWords = ({ state, onDemand, restarts }: ActorLine): string[] =>
  state === 'down' && onDemand === true && restarts === 0
    ? ['starts on first use']
    : [state === 'held' ? 'held down' : state, ...(restarts === 0 ? [] : [`restarted ${times(restarts)}`])]

/** Returns the host ports that programs on this machine must use instead of pod and service ports. */
const movedIn = ({ actors }: ClusterStatus): string[] => [
  ...new Set(actors.flatMap(({ moved }) => (typeof moved === 'string' && moved !== '' ? moved.split(', ') : [])))
]

const nameIn = (address: string): string => address.slice(address.indexOf('/') + 1)

function faultLines({ faults = [] }: ClusterStatus, width: number): string[] {
  const lines = faults.slice(0, faultsMax).map(({ id, text }) => fitted(printableLine(`${id}: ${text}`), width))
  const more = faults.length <= faultsMax ? [] : [`and ${faults.length - faultsMax} more: \`kabuki chaos list\``]
  return [...lines, ...more, ...warningLines(faults).flatMap(line => folded(printableLine(line), width).split('\n'))]
}

function wrongLines(problems: readonly Problem[], width: number, dataDir: string): string[] {
  const linesOf = (text: string): string[] =>
    folded(printableLine(text), width - indent.length)
      .split('\n')
      .map(line => (line.startsWith('`') ? line : fitted(line, width - indent.length)))
  const lines = problems.slice(0, wrongMax).flatMap(({ text, detail, resume }) => {
    const [first = '', ...rest] = linesOf(resume === undefined ? text : `${text}: \`${kabukiCommand(`chaos resume ${resume}`, dataDir)}\``)
    const why = detail === undefined ? [] : linesOf(fitted(printableLine(detail), detailLengthMax))
    return [first, ...[...rest, ...why].map(line => indent + line)]
  })
  return problems.length <= wrongMax ? lines : [...lines, `and ${problems.length - wrongMax} more: \`kabuki status --all\``]
}

function missingLines({ missing = [] }: JudgedStatus, width: number, dataDir: string): string[] {
  const gaps = wrongLines(
    missing.map(text => ({ subject: 'network', level: 'bad', text })),
    width,
    dataDir
  )
  return missing.length === 0 ? [] : [...gaps, `\`${kabukiCommand('node routes', dataDir)}\` prints the commands to run`]
}

function machineLines({ machines, actors }: ClusterStatus, width: number): string[] {
  const on = new Map<string, ActorLine[]>(machines.map(({ name }) => [name, []]))
  for (const actor of actors) on.get(machineOf(actor.address))?.push(actor)
  const rows: Row[] = []
  for (const { name, state } of machines) {
    const runs = runsOn(on.get(name) ?? [])
    const before = rows.at(-1)
    const isAlike = before?.state === state && before.parts.join() === runs.parts.join() && before.load?.of === runs.load?.of
    if (before !== undefined && isAlike && machines.length > machinesMax) join(before, name, runs.load)
    else rows.push({ first: name, last: name, state, ...runs })
  }
  const named = rows.map(({ first, last, state, parts, load }) => ({
    name: first === last ? first : `${first} to ${last}`,
    state,
    runs: load === undefined ? parts : [...parts, amount(load)]
  }))
  const nameWidth = Math.max(7, ...named.map(({ name }) => name.length))
  const heading = (name: string, state: string): string => `${name.padEnd(nameWidth)}   ${state.padEnd(6)}   `
  return [`${heading('MACHINE', 'STATE')}RUNS`, ...named.map(({ name, state, runs }) => listed(heading(name, state), runs, width))]
}

/** One machine, or several that differ only in their number of pods or containers. */
interface Row extends Runs {
  readonly first: string
  last: string
  readonly state: string
  load: Load | undefined
}

interface Runs {
  readonly parts: readonly string[]
  readonly load: Load | undefined
}

interface Load {
  readonly of: 'pod' | 'container'
  readonly min: number
  readonly max: number
}

function join(row: Row, name: string, load: Load | undefined): void {
  row.last = name
  if (row.load === undefined || load === undefined) return
  row.load = { of: load.of, min: Math.min(row.load.min, load.min), max: Math.max(row.load.max, load.max) }
}

const amount = ({ of, min, max }: Load): string => (min === max ? counted(max, of) : `${min} to ${max} ${of}s`)

function runsOn(actors: readonly ActorLine[]): Runs {
  const running = actors.filter(({ state }) => state === 'running' || state === 'paused')
  const count = (name: string): number => running.filter(({ actor }) => actor === name).length
  const components = running.filter(({ actor }) => !['controller', 'container', 'containers', 'runc'].includes(actor))
  const kubelet = running.find(({ actor }) => actor === 'kubelet')
  const load = (of: Load['of'], number: number): Load => ({ of, min: number, max: number })
  return {
    parts: [
      ...components.map(({ address, restarts }) =>
        restarts === 0 ? nameIn(address) : `${nameIn(address)} (restarted ${times(restarts)})`
      ),
      ...(count('controller') === 0 ? [] : [counted(count('controller'), 'controller')])
    ],
    load:
      kubelet?.runtime === 'simulated'
        ? load('pod', Number(kubelet.pods))
        : kubelet?.runtime !== undefined || count('container') > 0
          ? load('container', count('container'))
          : undefined
  }
}

const times = (count: number): string => (count === 1 ? 'once' : `${count} times`)
