// ContainerReport: what a container tells of itself. Pure.

import type { ContainerConfig, ContainerExit, ContainerReport } from '../../kubernetes/kubelet/index.js'
import type { ContainerPorts } from './ports.js'

interface Told {
  readonly phase: 'starting' | 'running' | 'exited'
  readonly startedAtMs: number
  readonly exit: ContainerExit | undefined
  readonly notes: readonly string[]
  readonly ports: Pick<ContainerPorts, 'notes' | 'moved'>
}

export function containerReport(config: ContainerConfig, argv: readonly string[], told: Told): ContainerReport {
  const { id, pod, name, attempt, init, image, imageId, imageAsked, runAs } = config
  const { phase, startedAtMs, exit, notes, ports } = told
  const { uid = 0, gid = 0, groups = [] } = runAs
  return {
    config: { id, pod, name, attempt, init, image, imageId, imageAsked },
    phase: phase === 'exited' ? 'exited' : 'running',
    process: { uid, gid, groups: [...new Set([gid, ...groups])], command: argv.join(' ') },
    startedAtMs,
    ...(exit === undefined ? {} : { exit }),
    notes: [...notes, ...ports.notes],
    moved: ports.moved
  }
}
