// Tests that every command that injects random faults accepts both the catalogue's names and all released names.

import t from 'tap'
import { catalogue, catalogueNamesOf, readFaultNames } from '../../../lib/faults/index.js'
import { liveFaultKinds } from '../../../lib/tools/chaos/runner/index.js'
import { workloads } from '../../../lib/tools/sim-command/workloads/index.js'
import { parseFaultsFlag } from '../../../lib/tools/user-actors/index.js'

const read = (text: string, supported: readonly string[]): string[] =>
  readFaultNames(text, { supported, unsupportedReason: name => `not ${name}` })
const faultListsByCommand = [liveFaultKinds, ...Object.values(workloads).map(({ faults }) => faults)]

t.test('released fault names keep their meaning, so existing seeds generate the same faults', async t => {
  for (const supported of faultListsByCommand) t.strictSame(read(supported.join(','), supported), supported)
})

t.test('each fault that a command can generate has a catalogue name, with four known exceptions', async t => {
  const known = [...catalogue.map(({ name }) => name), 'kill --power']
  const others = new Set(faultListsByCommand.flatMap(catalogueNamesOf).filter(name => !known.includes(name)))
  t.strictSame(
    [...others],
    ['clock-jump', 'clock-drift', 'loseFiles', 'strand'],
    'only these four faults are missing from the catalogue'
  )
  for (const supported of faultListsByCommand.slice(1))
    t.strictSame(new Set(read(catalogueNamesOf(supported).join(','), supported)), new Set(supported))
})

t.test('each command accepts `kill --power`, `power-off` and `powerLoss` as names for power loss', async t => {
  for (const name of ['kill --power', 'power-off', 'powerLoss']) {
    t.strictSame(read(name, liveFaultKinds), ['power-off'])
    t.strictSame(read(name, workloads.kv.faults), ['powerLoss'])
    t.strictSame(read(name, workloads.kubernetes.faults), ['powerOffStoreLeader'])
    t.strictSame(parseFaultsFlag(name), ['kill --power'])
  }
})

t.test('a command rejects a fault that it cannot generate, and lists those that it can', async t => {
  t.throws(() => read('cut,exhaust', workloads.kv.faults), /^not exhaust\. Use a list of kill, /)
  t.throws(() => read('heal', liveFaultKinds), /^heal is not a fault: it ends faults/)
  t.throws(() => read('constructor', liveFaultKinds), /^there is no fault "constructor"/)
})

t.test('every command can generate partitions, and in the simulator `cut` includes them', async t => {
  t.strictSame(
    [read('partition', liveFaultKinds), read('cut', liveFaultKinds), parseFaultsFlag('partition')],
    [['partition'], ['cut'], ['cut']]
  )
  t.strictSame(read('cut', workloads.kv.faults), ['isolate', 'partition', 'oneWay'])
})
