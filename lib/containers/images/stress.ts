// Stand-ins for the stress images in the Kubernetes documentation on requests and limits. They consume no host
// resources. Metrics report the usage that their arguments specify, and a container that exceeds its memory limit is
// killed.

import { parseQuantity } from '../../kubernetes/object/index.js'
import { type Flow, sleep } from '../../runtime/actor/index.js'
import { durationMs, GoFlags } from './go-flags.js'
import type { Image, ProgramContext, ProgramHandlers } from './stand-in-program-interface.js'
import { exitOnTermination } from './web/http-server.js'

const common = { cmd: [], stopSignal: 'SIGTERM' } as const
const shells = ['sh', 'bash', '/bin/sh', '/bin/bash']
const vmBytesDefault = '256M'
const units: Readonly<Record<string, number>> = { B: 1, K: 2 ** 10, M: 2 ** 20, G: 2 ** 30 }

/** Accepts commands such as `stress --cpu 2 --vm 1 --vm-bytes 150M --timeout 60s`. */
export const stress: Image = {
  ...common,
  repositories: ['docker.io/polinux/stress', 'docker.io/progrium/stress'],
  entrypoint: ['stress'],
  program: { start: process => (shells.includes(process.argv[0] ?? '') ? runInShell(process) : runStress(process)) }
}

/** Accepts arguments such as `-cpus 2 -mem-total 150Mi`. */
export const vishStress: Image = {
  ...common,
  repositories: ['docker.io/vish/stress'],
  entrypoint: ['/stress'],
  program: {
    start(process) {
      const flags = new GoFlags(process.argv.slice(1), 'cpus mem-total mem-alloc-size mem-alloc-sleep', 'logtostderr')
      const total = parseQuantity(flags.text('mem-total', '0'))
      const memoryBytes = total.ok ? Number(total.quantity.nano / 1_000_000_000n) : 0
      process.err(
        `Allocating "${flags.text('mem-total', '0')}" memory, in "4Ki" chunks, with a 1ms sleep between allocations`
      )
      process.reportUsage({ milliCpu: flags.number('cpus', 0) * 1000, memoryBytes })
      return { signal: exitOnTermination(process) }
    }
  }
}

function runInShell(process: ProgramContext): ProgramHandlers {
  process.shell(process.argv)
  return {}
}

function runStress(process: ProgramContext): ProgramHandlers {
  const short = { c: 'cpu', i: 'io', m: 'vm', d: 'hdd', t: 'timeout', v: 'verbose' }
  const flags = new GoFlags(
    process.argv.slice(1),
    'cpu io vm hdd vm-bytes vm-stride vm-hang hdd-bytes timeout backoff',
    'verbose quiet vm-keep',
    short
  )
  const [cpu, io, vm, hdd] = ['cpu', 'io', 'vm', 'hdd'].map(name => flags.number(name, 0)) as [
    number,
    number,
    number,
    number
  ]
  if (flags.unknown !== undefined || cpu + io + vm + hdd === 0) {
    process.err(
      flags.unknown === undefined
        ? 'Usage: stress [OPTION [ARG]] ...'
        : `stress: FAIL: [1] (244) unrecognized option: ${flags.unknown}`
    )
    process.exit(flags.unknown === undefined ? 0 : 1)
    return {}
  }
  process.out(`stress: info: [1] dispatching hogs: ${cpu} cpu, ${io} io, ${vm} vm, ${hdd} hdd`)
  const [, number = '0', unit = 'B'] = /^(\d+)([BKMG]?)$/i.exec(flags.text('vm-bytes', vmBytesDefault)) ?? []
  const hangs = flags.text('vm-hang') !== ''
  const milliCpu = (cpu + (hangs ? 0 : vm)) * 1000
  process.reportUsage({ milliCpu, memoryBytes: vm * Number(number) * (units[unit.toUpperCase() || 'B'] ?? 1) })
  const timeout = flags.text('timeout')
  const timeoutMs = /^\d+$/.test(timeout) ? Number(timeout) * 1000 : durationMs(timeout || '0')
  if (timeoutMs !== undefined && timeoutMs > 0) process.run(exitAfter(process, timeoutMs))
  return { signal: exitOnTermination(process) }
}

function* exitAfter(process: ProgramContext, delayMs: number): Flow<void> {
  yield* sleep('cluster', delayMs)
  process.out(`stress: info: [1] successful run completed in ${Math.round(delayMs / 1000)}s`)
  process.exit(0)
}
