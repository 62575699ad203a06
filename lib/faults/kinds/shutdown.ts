// The `shutdown` fault makes a node terminate its pods in priority order and then power off. A control plane machine
// terminates its components instead, which are in `hit.held` from the start.
//
// `hit.machines` lists the machines that are still shutting down. Once one is off, the injector moves it to `hit.parts`
// and `hit.held`.

import type { ShutdownGrace } from '../../kubernetes/kubelet/index.js'
import { machineOf } from '../../runtime/actor/index.js'
import { formatDuration, getOwn, parseDuration, setOwn } from '../../runtime/std/index.js'
import { controlPlaneGraceSeconds, controlPlaneOn } from '../control-plane-machines.js'
import { actorsIn, addEffect, type PlacedComponent } from '../down-and-paused-actors.js'
import type { AffectedTargets, FaultKind } from '../fault-kind-definition.js'
import { formatLines } from '../message-formatting.js'
import { totalGraceSeconds } from '../node-pressure-and-shutdown.js'
import { throwExpected } from '../options.js'

/** The example from upstream's documentation is 30 s in total, of which 10 s are for critical pods. */
const gracesDefault: readonly ShutdownGrace[] = [
  { priority: 0, seconds: 20 },
  { priority: 2_000_000_000, seconds: 10 }
]
const gracesMax = 64
const secondsMax = 86_400

export const shutdown: FaultKind<'shutdown', { readonly graces?: readonly ShutdownGrace[] }> = {
  name: 'shutdown',
  summary: 'shut a machine down gracefully: its pods or control plane components terminate first',
  targetType: 'node',
  traits: ['outage', 'noun'],
  takesControlPlane: true,
  options: {
    graces: {
      type: 'other',
      flag: 'grace',
      placeholder: 'times',
      help: 'grace periods by minimum pod priority; default: 0=20s,2000000000=10s',
      read: readGraces,
      format: (graces: readonly ShutdownGrace[]) =>
        graces.map(({ priority, seconds }) => `${priority}=${seconds}s`).join(',')
    }
  },
  endsAfterMs: () => undefined, // The injector starts a separate timer for each machine once it is powered off.
  heldComponents: ({ hit }, topology) => hit.machines.flatMap(machine => controlPlaneOn(machine, topology)),
  addConditions({ parts, shuttingDown, stoppingControlPlane }, { fault: { graces = gracesDefault }, hit }) {
    addEffect(parts, hit.held, 'isDown')
    for (const machine of hit.machines) {
      const exiting = heldOn(machine, hit)
      addEffect(parts, exiting, 'exitsByItself')
      const stopping = { seconds: controlPlaneGraceSeconds(graces), addresses: exiting.map(({ address }) => address) }
      if (exiting.length === 0) setOwn(shuttingDown, machine, getOwn(shuttingDown, machine) ?? graces)
      else setOwn(stoppingControlPlane, machine, getOwn(stoppingControlPlane, machine) ?? stopping)
    }
  },
  actions: ({ hit }, topology) =>
    hit.machines.flatMap(machine => controlPlaneOn(machine, topology)).map(target => ({ act: 'stop', target })),
  afterPowerOff: (hit, machine, { parts }) => ({
    ...hit,
    machines: hit.machines.filter(name => name !== machine),
    held: [...hit.held.filter(({ address }) => machineOf(address) !== machine), ...actorsIn([machine], parts)],
    parts: [...hit.parts, { kind: 'machine', name: machine }]
  }),
  resultMessage({ fault: { graces = gracesDefault, forMs }, hit }) {
    const lines = hit.machines.map(machine => {
      const downtime = forMs === undefined ? `until \`kabuki chaos resume ${machine}\`` : `for ${formatDuration(forMs)}`
      const isNode = heldOn(machine, hit).length === 0
      const grace = isNode
        ? `pods have ${totalGraceSeconds(graces)}`
        : `components have ${controlPlaneGraceSeconds(graces)}`
      return `shutting down ${machine}: its ${grace} s to terminate, then it stays down ${downtime}`
    })
    return formatLines(lines)
  },
  sentence: ({ targets: [machine] }) => `You shut ${machine} down`
}

const heldOn = (machine: string, { held }: AffectedTargets): PlacedComponent[] =>
  held.filter(({ address }) => machineOf(address) === machine)

/** Accepts text such as `0=20s,2000000000=10s`, or an already parsed list. */
function readGraces(value: unknown): readonly ShutdownGrace[] {
  const list: unknown = typeof value === 'string' ? value.split(',').map(parseGrace) : value
  const isGrace = ({ priority, seconds, ...extraFields }: ShutdownGrace): boolean =>
    Number.isInteger(priority) &&
    typeof seconds === 'number' &&
    seconds >= 0 &&
    seconds <= secondsMax &&
    Object.keys(extraFields).length === 0
  if (Array.isArray(list) && list.length > 0 && list.length <= gracesMax && list.every(item => isGrace(item ?? {})))
    return list
  return throwExpected('priorities with durations such as 0=20s,1000000=1m')
}

function parseGrace(text: string): ShutdownGrace {
  const [, priority, time = ''] = /^(-?\d{1,10})=(.+)$/.exec(text) ?? []
  return { priority: Number(priority), seconds: Math.ceil((parseDuration(time) ?? Number.NaN) / 1000) }
}
