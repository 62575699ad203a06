// Formats the output of `kabuki chaos list`: a cluster's targets and its active faults.

import {
  type FaultList,
  type FaultRecord,
  hitsInWords,
  namesOf,
  type PartInfo,
  type Topology,
  warningLine
} from '../../lib/faults/index.js'
import { machineOf } from '../../lib/runtime/actor/index.js'
import { firstLines, folded, formatDuration, listed, printableLine } from '../../lib/runtime/std/index.js'

const labelWidth = 13
const shownMax = 40 // Limits the machines and pods shown; `-o json` lists all.

export function renderFaults({ faults, ended }: FaultList, topology: Topology, nowMs: number, width = 80): string {
  const block = (label: string, lines: readonly string[]): string[] =>
    lines.map((line, at) => (at === 0 ? label : '').padEnd(labelWidth) + line)
  const linesOf = (record: FaultRecord): string[] => faultLines(record, nowMs, width - labelWidth)
  const unfired = ended.filter(({ hits }) => hits === 0)
  return [
    ...targetLines(topology).flatMap(([label, words]) => (words.length === 0 ? [] : [listed(label.padEnd(labelWidth), words, width)])),
    '',
    ...block('active', faults.length === 0 ? ['none'] : faults.flatMap(linesOf)),
    ...block('ended', unfired.flatMap(linesOf))
  ].join('\n')
}

const some = (words: readonly string[]): readonly string[] => firstLines(words, shownMax, ' (-o json)')

function targetLines({
  machines,
  parts,
  pods,
  podsProblem,
  foreign = []
}: Topology): (readonly [label: string, words: readonly string[]])[] {
  const own = parts.filter(({ address, role }) => machineOf(address) !== 'root' || role === 'dns')
  const rolesOf = (its: readonly PartInfo[]): string[] => [...new Set(its.map(({ role }) => role))]
  const components = own.filter(({ manager, role }) => manager === undefined && role !== 'container')
  const real = foreign.filter(({ isOfKabuki }) => !isOfKabuki).map(({ name }) => name)
  const podNames = pods
    .filter(({ isForeign }) => isForeign !== true)
    .map(({ namespace, name }) => `pod/${namespace === 'default' ? '' : `${namespace}/`}${name}`)
  return [
    ['machines', some(machines.map(({ name }) => name))],
    ['real nodes', real.length === 0 ? [] : [...some(real), 'only for `partition` and `cut` (from the API), and `api`']],
    ['zones', [...new Set(machines.flatMap(({ zone }) => (zone === undefined ? [] : [`zone/${zone}`])))]],
    ['roles', rolesOf(components).flatMap(role => roleWords(components.filter(part => part.role === role)))],
    ['controllers', rolesOf(own.filter(({ manager }) => manager !== undefined)).sort()],
    ['pods', podsProblem === undefined ? some(podNames) : ['unknown: no API server can list them']]
  ]
}

/** The target names for a role, each with the machine that it currently refers to. */
function roleWords(parts: readonly PartInfo[]): string[] {
  const { role, address, leads } = parts[0] as PartInfo
  if (parts.length === 1) return [`${role} (${machineOf(address)})`]
  if (leads === undefined) return [`'*/${role}' (${parts.length})`]
  const leader = parts.find(part => part.leads === true)
  return [`${role}:leader (${leader === undefined ? 'none' : machineOf(leader.address)})`, `${role}:follower`]
}

function faultLines(
  { id, text, targets, fault, untilMs, endedMs, hits, held = 0, warnings = [] }: FaultRecord,
  nowMs: number,
  width: number
): string[] {
  const isSaid = targets.every(target => fault.targets.includes(target))
  const notes = [
    ...(isSaid ? [] : [`hit ${namesOf(targets)}`]),
    ...(hits === undefined ? [] : [hitsInWords(hits)]),
    ...(held === 0 ? [] : [`holding ${held}`]),
    ...(untilMs === undefined || endedMs !== undefined ? [] : [`ends in ${formatDuration(Math.max(0, untilMs - nowMs))}`]),
    ...warnings.map(warningLine)
  ]
  const [first = '', ...rest] = folded(printableLine([`${id}: ${text}`, ...notes].join('; ')), width - 2).split('\n')
  return [first, ...rest.map(line => `  ${line}`)]
}
