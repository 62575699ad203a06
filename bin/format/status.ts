// Formats the output of `kabuki status --all`: tables of every machine, thread and actor.

import { formatFloodResults, warningLines } from '../../lib/faults/index.js'
import type { ActorLine, ClusterStatusReport, MachineStatus } from '../../lib/kubernetes/health/index.js'
import { formatDuration, formatUnlessUnknown, toPrintableLine } from '../../lib/runtime/std/index.js'
import { renderExternalNodes } from './external-nodes.js'
import { leadersByComponent } from './leaders.js'
import { hasNodeGroups } from './node-groups.js'
import { formatMembers, quickTimingText } from './status-overview.js'
import { formatTable } from './table.js'

const dedicatedColumns = new Set(['address', 'actor', 'thread', 'state', 'restarts', 'mailbox', 'turns', 'busyMs'])
/** The list of problems has these. */
const problemFacts = new Set(['overloadedPods', 'overloadReasons'])
const mib = 1 << 20

export function renderStatus(status: ClusterStatusReport): string {
  const { machines, threads, actors, cuts } = status
  const sections = [
    [
      `cluster      ${status.id}   pid ${status.pid}   up ${formatDuration(status.clusterUptimeMs)}   ${Math.round(status.memory.rssBytes / mib)} MiB`,
      `kubernetes   ${status.kubernetesVersion}`,
      ...(status.timing === 'quick' ? [`timing       ${quickTimingText}`] : []),
      `api          ${status.api}${status.advertised === undefined ? '' : `   ${status.advertised}`}`,
      ...(status.etcd.length === 0 ? [] : [`etcd         ${status.etcd.join(',')}`]),
      ...(status.keptIn === '' ? [] : [`stored in    ${status.keptIn}`]),
      ...(status.members === undefined ? [] : [`members      ${formatMembers(status).join(', ')}`]),
      `kubeconfig   ${status.kubeconfig}`,
      `cluster time ${status.clusterTime}${status.timeScale === 1 ? '' : `   at ${status.timeScale} times real time`}`,
      `leaders      ${[...leadersByComponent(status)]
        .map(([component, addresses]) => `${component} ${addresses.join(' and ')}`)
        .join(', ')}`,
      ...status.faults.flatMap(({ id, text, flood }) => [
        `fault        ${toPrintableLine(`${id}: ${text}`)}`,
        ...(flood === undefined ? [] : [`             ${toPrintableLine(formatFloodResults(flood))}`])
      ]),
      ...warningLines(status.faults).map(line => `             ${toPrintableLine(line)}`)
    ].join('\n'),
    machineTable(machines),
    formatTable(
      ['THREAD', 'ID', 'STATE', 'ACTORS', 'HEAP', 'DEAD LETTERS', 'REFUSED'],
      threads.map(thread => [
        thread.name,
        String(thread.threadId),
        thread.state,
        String(thread.actors),
        formatUnlessUnknown(thread.heapUsedBytes, bytes => `${Math.round(bytes / mib)} MiB`),
        formatUnlessUnknown(thread.deadLetters),
        formatUnlessUnknown(thread.refused)
      ])
    ),
    formatTable(
      ['ACTOR', 'STATE', 'RESTARTS', 'MAILBOX', 'TURNS', 'BUSY', 'FACTS'],
      actors.map(actor => [
        actor.address,
        actor.state,
        String(actor.restarts),
        formatUnlessUnknown(actor.mailbox),
        formatUnlessUnknown(actor.turns),
        formatUnlessUnknown(actor.busyMs, formatDuration),
        factsOf(actor)
      ])
    )
  ]
  if (status.foreignNodes !== undefined) sections.push(renderExternalNodes(status.foreignNodes))
  if (cuts.length > 0) sections.push(`CUT\n${cuts.join('\n')}`)
  const problems = status.problems.map(({ text, detail }) =>
    toPrintableLine(detail === undefined ? text : `${text}: ${detail}`)
  )
  if (problems.length > 0) sections.push(`PROBLEMS\n${problems.join('\n')}`)
  if (status.missing?.length) sections.push(`MISSING\n${status.missing.map(toPrintableLine).join('\n')}`)
  return sections.join('\n\n')
}

function machineTable(machines: readonly MachineStatus[]): string {
  const isGrouped = hasNodeGroups(machines)
  const rows = machines.map(({ name, state, threads, pool = '-', zone = '-' }) => [
    name,
    state,
    String(threads),
    ...(isGrouped ? [pool, zone] : [])
  ])
  return formatTable(['MACHINE', 'STATE', 'THREADS', ...(isGrouped ? ['POOL', 'ZONE'] : [])], rows)
}

const factsOf = (actor: ActorLine): string =>
  Object.entries(actor)
    .filter(([name, value]) => !dedicatedColumns.has(name) && !problemFacts.has(name) && value !== '')
    .map(([name, value]) => toPrintableLine(`${name}=${value}`))
    .join(' ')
