// Starts three store members, each in its own thread with a log on disk, and a load generator actor on a separate
// machine.

import * as fs from 'node:fs'
import * as os from 'node:os'
import * as path from 'node:path'
import { type Fault, Injector } from '../lib/faults/index.js'
import { runSteps, ThreadsHost } from '../lib/faults/threads/index.js'
import { ClusterRuntime } from '../lib/hosts/threads/index.js'
import { machineOf, type Ref } from '../lib/runtime/actor/index.js'
import type { LoadProtocol, StoreLoadArgs } from './store-load.js'

export const storeMembers = ['control-0/store', 'control-1/store', 'control-2/store']
export const loadGenerator = 'client-0/load' as string as Ref<LoadProtocol>

export interface StoreRuntime {
  readonly runtime: ClusterRuntime
  readonly inject: (fault: Fault) => Promise<unknown>
  readonly stop: () => Promise<void>
}

export async function startStore(): Promise<StoreRuntime> {
  const dataDir = fs.mkdtempSync(path.join(os.tmpdir(), 'kabuki-bench-'))
  const bundle = new URL('../bundle/', import.meta.url)
  const runtime = await ClusterRuntime.start({
    dataDir,
    catalogUrl: new URL('./store-load.js', import.meta.url).href,
    workerUrl: actor =>
      new URL(actor === 'store' ? 'thread-store.cjs' : '../lib/hosts/threads/worker-main.js', bundle).href
  })
  const stop = async (): Promise<void> => {
    await runtime.stop()
    fs.rmSync(dataDir, { recursive: true, force: true })
  }
  try {
    for (const member of storeMembers) await startMember(runtime, member)
    const args: StoreLoadArgs = { members: storeMembers }
    await runtime.startActor(loadGenerator, 'load', args, loadGenerator)
  } catch (error) {
    await stop()
    throw error
  }
  const host = new ThreadsHost({
    runtime,
    machines: [...storeMembers.map(machineOf), machineOf(loadGenerator)],
    supervisorOf: machine => `root/${machine}`,
    components: []
  })
  const injector = new Injector(host)
  return { runtime, inject: fault => runSteps(injector.inject(fault)), stop }
}

export const startMember = (runtime: ClusterRuntime, member: string): Promise<void> =>
  runtime.startActor(member, 'store', { clusterId: 'bench', members: storeMembers }, member)
