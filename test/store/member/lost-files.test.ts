// Simulates store members whose files are missing, truncated or emptied. If a minority is affected, it recovers from
// the other members. If a majority is affected, the store never serves requests without its data.

import t from 'tap'
import { store } from '../../../actors/store.js'
import { storePorts } from '../../../lib/io/simulated/index.js'
import { machineOf, type Ref } from '../../../lib/runtime/actor/index.js'
import { inject, World } from '../../../lib/runtime/sim/index.js'
import { readStoppedStore, type StoppedDisk, type StoreMemberProtocol } from '../../../lib/store/member/index.js'

const keys = 12
const lossesOfAll = ['folder', 'missing', 'cut', 'emptied'] as const

class Store {
  readonly world: World
  readonly members: readonly string[]
  readonly events: string[] = []

  constructor(size: number, seed: number, entriesMax: number) {
    this.world = new World({ seed, ports: storePorts })
    this.members = Array.from({ length: size }, (_, at) => `control-${at}/store`)
    this.world.onLog(({ address, event }) => void this.events.push(`${address} ${event}`))
    for (const member of this.members) this.world.start(member, store, { clusterId: 'c', members: this.members, snapshots: { entriesMax } })
    this.world.run(2_000)
    for (let at = 0; at < keys; at++) {
      const success = [{ type: 'put', key: `key-${at}`, value: new Uint8Array(10) }] as const
      this.world.client.call(this.members[0] as Ref<StoreMemberProtocol>, 1_000, 'txn', { compares: [], success, failure: [] })
    }
    this.world.run(this.world.nowMs + 1_000)
    for (const member of this.members) inject(this.world, { fault: 'crashMachine', machine: machineOf(member), power: false })
    this.events.length = 0
  }

  startAgain(): void {
    for (const member of this.members) inject(this.world, { fault: 'restartMachine', machine: machineOf(member) })
    this.world.run(this.world.nowMs + 5_000)
  }

  /** Returns the number of keys that each member serves, or null for a member that rejects the read. */
  counts(): (number | null)[] {
    return this.members.map(member => {
      const read = this.world.client.call(member as Ref<StoreMemberProtocol>, 1_000, 'range', { key: 'key-', end: 'key.' })
      return read.ok ? read.value.count : null
    })
  }

  saved(): ReturnType<typeof readStoppedStore> {
    const disks = this.members.map((member): [string, StoppedDisk] => {
      const volume = this.world.machine(machineOf(member)).disk.volume(member)
      const segments = volume.recover().map(({ sequence }) => ({ sequence, bytes: volume.segment(sequence) as Uint8Array }))
      return [
        member,
        { segments, mark: volume.mark, readFile: name => (volume.file(name) === null ? undefined : [volume.file(name) as Uint8Array]) }
      ]
    })
    return readStoppedStore('c', this.members, disks)
  }
}

for (const [size, lost] of [
  [1, 1],
  [3, 1],
  [3, 2],
  [3, 3],
  [5, 2]
] as const) {
  t.test(`a store in which ${lost} of ${size} members lose files recovers only if a majority is intact`, async t => {
    const isHealed = 2 * lost < size
    for (const [seed, loss] of [...lossesOfAll, ...lossesOfAll].entries()) {
      const hasSnapshots = seed >= lossesOfAll.length
      const what = `${loss}, ${hasSnapshots ? 'with' : 'without'} snapshots`
      const one = new Store(size, seed, hasSnapshots ? 5 : 1_000)
      const victims = one.members.slice(0, lost)
      for (const actor of victims) inject(one.world, { fault: 'loseFiles', machine: machineOf(actor), actor, loss })
      const saved = one.saved()
      t.equal(saved.loss === undefined, isHealed, `${what}: a backup counts as complete only if a majority is intact`)
      if (lost < size) t.equal(saved.content?.mvcc.revision, keys + 1, 'the data of an intact member can be backed up')
      one.startAgain()
      t.strictSame(one.counts(), Array(size).fill(isHealed ? keys : null), what)
      const rejoined = victims.filter(victim => one.events.includes(`${victim} rejoined`))
      t.strictSame(rejoined, isHealed ? victims : [])
      if (!isHealed) t.notOk(one.events.some(event => event.endsWith('became leader')))
    }
  })
}

t.test('a known member with a completely empty disk reports a missing log instead of starting as a new member', async t => {
  const world = new World({ seed: 1, ports: storePorts })
  const members = ['control-0/store']
  const reasons: unknown[] = []
  world.onLog(({ event, fields }) => void (event === 'cannot begin' && reasons.push(fields.reason)))
  world.start('control-0/store', store, { clusterId: 'c', members, knownMembers: members })
  world.run(5_000)
  t.strictSame(reasons, ['the log is missing, and there is no other member to rejoin from: restore a backup'])
})
