// Runs experiments on upstream's programs, each in a process of its own, and collects their results.
//
// The machine must be idle before the first experiment, and a run is discarded if the machine was busy during it.

import { execFileSync, spawn } from 'node:child_process'
import { createInterface } from 'node:readline'
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { Lab } from '../../../build/emulated-machines/index.js'
import { busyPercentBetween, readClocks } from '../processor-load.js'
import { upstreamPrograms } from './planes/upstream-commands.js'
import type { Results } from './results.js'

const program = fileURLToPath(new URL('run-on-upstream.js', import.meta.url))
const idleCheckMs = 3_000
const idlePercentMax = 10
/** This includes the work of upstream's own programs, in all jobs. */
const busyPercentMax = 60

let idleCheck: Promise<void> | undefined

async function requireIdleMachine(): Promise<void> {
  const before = readClocks()
  await sleep(idleCheckMs)
  const percent = busyPercentBetween(before)
  if (percent > idlePercentMax)
    throw new Error(`other programs use ${percent}% of this machine: record when it is idle`)
}

/**
 * Throws an error that says what is missing if upstream cannot run here. Otherwise returns the versions of its
 * programs.
 */
export function requireUpstream(programs = upstreamPrograms): string[] {
  const reason = Lab.unavailableReason(programs) ?? Lab.nodeUnavailableReason()
  if (reason !== undefined)
    throw new Error(`${reason}\nWith --recorded, kabuki is compared with upstream's recorded results instead.`)
  const versions = ['kube-apiserver', 'etcd'].map(
    name => execFileSync(name, ['--version'], { encoding: 'utf8' }).split('\n')[0]
  )
  if (!versions[0].includes('v1.34.'))
    throw new Error(`the probes need Kubernetes 1.34, but the PATH has ${versions[0]}`)
  // With an older etcd, the API server cannot serve consistent lists from its cache.
  if (!versions[1].includes(' 3.6.')) throw new Error(`the probes need etcd 3.6, but the PATH has ${versions[1]}`)
  return versions
}

export async function runOnUpstream(experiment: string, onStarted: () => void): Promise<Results> {
  idleCheck ??= requireIdleMachine()
  await idleCheck
  let started = readClocks()
  const child = spawn('setpriv', ['--pdeathsig', 'KILL', process.execPath, program, experiment], {
    stdio: ['ignore', 'pipe', 'pipe']
  })
  const errors = text(child.stderr)
  for await (const line of createInterface({ input: child.stdout })) {
    if (line === 'started') {
      started = readClocks()
      onStarted()
      continue
    }
    const percent = busyPercentBetween(started)
    if (percent > busyPercentMax) throw new Error(`the machine was ${percent}% busy: lower --jobs`)
    console.log(`ran on upstream, with the machine ${percent}% busy: ${experiment}`)
    return JSON.parse(line)
  }
  throw new Error(await errors)
}
