// Formats the output of `kabuki chaos list`: a cluster's targets and its active faults.

import {
  type ComponentInfo,
  type FaultList,
  type FaultRecord,
  type FaultTopology,
  formatHits,
  formatNames,
  warningLine
} from '../../lib/faults/index.js'
import { machineOf } from '../../lib/runtime/actor/index.js'
import { firstLines, formatDuration, formatWrappedList, toPrintableLine } from '../../lib/runtime/std/index.js'
import { wrapHints } from '../npx-prefix.js'

const labelWidth = 13
const listedMax = 40 // Limits the machines and pods shown; `-o json` lists all.

export function renderFaults({ faults, ended }: FaultList, topology: FaultTopology, nowMs: number, width = 80): string {
  const block = (label: string, lines: readonly string[]): string[] =>
    lines.map((line, at) => (at === 0 ? label : '').padEnd(labelWidth) + line)
  const linesOf = (record: FaultRecord): string[] => faultLines(record, nowMs, width - labelWidth)
  const unfired = ended.filter(({ hits }) => hits === 0)
  return [
    ...targetLines(topology).flatMap(([label, items]) =>
      items.length === 0 ? [] : [formatWrappedList(label.padEnd(labelWidth), items, width)]
    ),
    '',
    ...block('active', faults.length === 0 ? ['none'] : faults.flatMap(linesOf)),
    ...block('ended', unfired.flatMap(linesOf))
  ].join('\n')
}

const truncateList = (items: readonly string[]): readonly string[] => firstLines(items, listedMax, ' (-o json)')

function targetLines({
  machines,
  parts: components,
  pods,
  podsProblem,
  externalNodes: external = []
}: FaultTopology): (readonly [label: string, words: readonly string[]])[] {
  const targetable = components.filter(({ address, role }) => machineOf(address) !== 'root' || role === 'dns')
  const rolesOf = (list: readonly ComponentInfo[]): string[] => [...new Set(list.map(({ role }) => role))]
  const topLevel = targetable.filter(({ manager, role }) => manager === undefined && role !== 'container')
  const real = external.filter(({ isOfKabuki }) => !isOfKabuki).map(({ name }) => name)
  const podNames = pods
    .filter(({ isExternal }) => isExternal !== true)
    .map(({ namespace, name }) => `pod/${namespace === 'default' ? '' : `${namespace}/`}${name}`)
  return [
    ['machines', truncateList(machines.map(({ name }) => name))],
    [
      'real nodes',
      real.length === 0 ? [] : [...truncateList(real), 'only for `partition` and `cut` (from the API), and `api`']
    ],
    ['pools', [...new Set(machines.flatMap(({ pool }) => (pool === undefined ? [] : [`pool/${pool}`])))]],
    ['zones', [...new Set(machines.flatMap(({ zone }) => (zone === undefined ? [] : [`zone/${zone}`])))]],
    ['roles', rolesOf(topLevel).flatMap(role => roleTargets(topLevel.filter(component => component.role === role)))],
    ['controllers', rolesOf(targetable.filter(({ manager }) => manager !== undefined)).sort()],
    ['pods', podsProblem === undefined ? truncateList(podNames) : ['unknown: no API server can list them']]
  ]
}

/** The target names for a role, each with the machine that it currently refers to. */
function roleTargets(components: readonly ComponentInfo[]): string[] {
  const { role, address, leads } = components[0] as ComponentInfo
  if (components.length === 1) return [`${role} (${machineOf(address)})`]
  if (leads === undefined) return [`'*/${role}' (${components.length})`]
  const leader = components.find(component => component.isElected ?? component.leads)
  return [`${role}:leader (${leader === undefined ? 'none' : machineOf(leader.address)})`, `${role}:follower`]
}

function faultLines(record: FaultRecord, nowMs: number, width: number): string[] {
  const { id, text, targets, fault, untilMs, endedMs, held = 0, warnings = [] } = record
  const hitsText = formatHits(record)
  const areTargetsLiteral = targets.every(target => fault.targets.includes(target))
  const notes = [
    ...(areTargetsLiteral ? [] : [`hit ${formatNames(targets)}`]),
    ...(hitsText === undefined ? [] : [hitsText]),
    ...(held === 0 ? [] : [`holding ${held}`]),
    ...(untilMs === undefined || endedMs !== undefined
      ? []
      : [`ends in ${formatDuration(Math.max(0, untilMs - nowMs))}`]),
    ...warnings.map(warningLine)
  ]
  const [first = '', ...rest] = wrapHints(toPrintableLine([`${id}: ${text}`, ...notes].join('; ')), width - 2).split(
    '\n'
  )
  return [first, ...rest.map(line => `  ${line}`)]
}
