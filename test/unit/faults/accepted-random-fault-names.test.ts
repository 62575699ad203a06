// Tests that the commands that inject random faults accept the documented names, and give each the same meaning.

import t from 'tap'
import { catalogue, readFaultNames, variantsOf } from '../../../lib/faults/index.js'
import { liveFaultKinds } from '../../../lib/tools/chaos/runner/index.js'
import { readWorkloadFaults, workloads } from '../../../lib/tools/sim-command/workloads/index.js'
import { parseFaultsFlag } from '../../../lib/tools/user-actors/index.js'

const readLive = (text: string) =>
  readFaultNames(text, { faults: liveFaultKinds, hasPods: true, unsupportedReason: name => `not ${name}` })
const readStore = (text: string) => readWorkloadFaults(workloads.kv, text)
const readCluster = (text: string) => readWorkloadFaults(workloads.kubernetes, text)
const readers = [readLive, readStore, readCluster, parseFaultsFlag]

t.test('every command accepts the common faults and their narrower names', async t => {
  const names = [
    'kill,kill --power,pause,partition,cut,slow,lose,drift,jump,slow-disk,fill-disk,fail-disk',
    'power-off,powerLoss,kill-machine,crashMachine,hold,crashActor,kill-thread,crashThread',
    'pauseActor,pause-thread,pauseThread,pause-machine,pauseMachine',
    'cut --one-way,cut-one-way,oneWay,isolate,slowDisk,fullDisk,failDisk'
  ].flatMap(line => line.split(','))
  for (const read of readers) for (const name of names) t.ok(variantsOf(read(name)).length > 0, name)
})

t.test('some names are only accepted by the commands that can inject them', async t => {
  const rows = [
    ['kill-pod', readLive],
    ['clock-jump', readLive],
    ['loseFiles', readStore],
    ['killStoreLeader', readCluster],
    ['killWorker', readCluster]
  ] as const
  for (const [name, accepting] of rows)
    for (const read of readers)
      if (read === accepting) t.strictSame(read(name), [name])
      else t.throws(() => read(name), /Use a list of kill, /, name)
})

t.test('only three faults are missing from the catalogue', async t => {
  const names = new Set([...liveFaultKinds, ...Object.values(workloads).flatMap(({ faults }) => faults)])
  for (const { name } of catalogue) names.delete(name)
  t.strictSame([...names], ['clock-jump', 'clock-drift', 'strand'])
})

t.test('`kill --power`, `power-off` and `powerLoss` all cut the power of a machine', async t => {
  for (const read of readers)
    t.strictSame(variantsOf(read('kill --power,power-off,powerLoss')), [
      { action: 'kill', on: 'machine', options: { power: true } }
    ])
})

t.test('a command rejects a fault that it cannot generate, and lists those that it can', async t => {
  t.throws(() => readStore('cut,exhaust'), /^the kv workload does not support exhaust\. Use a list of kill, /)
  t.throws(() => readLive('heal'), /^heal is not a fault: it ends faults/)
  t.throws(() => readLive('constructor'), /^there is no fault "constructor"/)
})

t.test('a name of the catalogue stands for variants of that fault only', async t => {
  for (const { name } of catalogue) t.strictSame([...new Set(variantsOf([name]).map(({ action }) => action))], [name])
})
