// Tests that every command that injects random faults accepts both the catalogue's names and all released names.

import t from 'tap'
import { liveFaultKinds } from '../../lib/chaos/runner/index.js'
import { catalogue, catalogueNamesOf, readFaultNames } from '../../lib/faults/index.js'
import { faultsOf } from '../../lib/user-actors/index.js'
import { workloads } from '../../lib/workloads/index.js'

const read = (text: string, own: readonly string[]): string[] => readFaultNames(text, { own, whyNot: name => `not ${name}` })
const drawers = [liveFaultKinds, ...Object.values(workloads).map(({ faults }) => faults)]

t.test('released fault names keep their meaning, so existing seeds generate the same faults', async t => {
  for (const own of drawers) t.strictSame(read(own.join(','), own), own)
})

t.test('a catalogue name covers each fault that a command can generate', async t => {
  const known = [...catalogue.map(({ name }) => name), 'kill --power']
  const others = new Set(drawers.flatMap(catalogueNamesOf).filter(name => !known.includes(name)))
  t.strictSame([...others], ['clock-jump', 'clock-drift', 'loseFiles', 'strand'], 'the catalogue has no such faults')
  for (const own of drawers.slice(1)) t.strictSame(new Set(read(catalogueNamesOf(own).join(','), own)), new Set(own))
})

t.test('each name of power loss means power loss in each command', async t => {
  for (const name of ['kill --power', 'power-off', 'powerLoss']) {
    t.strictSame(read(name, liveFaultKinds), ['power-off'])
    t.strictSame(read(name, workloads.kv.faults), ['powerLoss'])
    t.strictSame(read(name, workloads.kubernetes.faults), ['powerOffStoreLeader'])
    t.strictSame(faultsOf(name), ['kill --power'])
  }
})

t.test('a command rejects a fault that it cannot generate, and lists those that it can', async t => {
  t.throws(() => read('cut,exhaust', workloads.kv.faults), /^not exhaust\. Use a list of kill, /)
  t.throws(() => read('heal', liveFaultKinds), /^heal is not a fault: it ends faults/)
  t.throws(() => read('constructor', liveFaultKinds), /^there is no fault "constructor"/)
})

t.test('every command can generate partitions, and in the simulator `cut` includes them', async t => {
  t.strictSame([read('partition', liveFaultKinds), read('cut', liveFaultKinds), faultsOf('partition')], [['partition'], ['cut'], ['cut']])
  t.strictSame(read('cut', workloads.kv.faults), ['isolate', 'partition', 'oneWay'])
})
