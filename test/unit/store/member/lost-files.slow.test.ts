// Simulates store members whose files are missing, truncated or emptied. If a minority is affected, it recovers from
// the other members. If a majority is affected, the store never serves requests without its data.

import t from 'tap'
import { store } from '../../../../actors/store.js'
import { storePorts } from '../../../../lib/io/simulated/index.js'
import { machineOf, type Ref } from '../../../../lib/runtime/actor/index.js'
import { World } from '../../../../lib/runtime/sim/index.js'
import { readStoppedStore, type StoppedDisk, type StoreMemberProtocol } from '../../../../lib/store/member/index.js'

const keyCount = 12
const lossKinds = ['folder', 'missing', 'cut', 'emptied'] as const

class SimulatedStore {
  readonly world: World
  readonly members: readonly string[]
  readonly events: string[] = []

  constructor(size: number, seed: number, entriesMax: number) {
    this.world = new World({ seed, ports: storePorts })
    this.members = Array.from({ length: size }, (_, at) => `control-${at}/store`)
    this.world.onLog(({ address, event }) => void this.events.push(`${address} ${event}`))
    for (const member of this.members)
      this.world.start(member, store, { clusterId: 'c', members: this.members, snapshots: { entriesMax } })
    this.world.run(2_000)
    for (let at = 0; at < keyCount; at++) {
      const success = [{ type: 'put', key: `key-${at}`, value: new Uint8Array(10) }] as const
      this.world.client.call(this.members[0] as Ref<StoreMemberProtocol>, 1_000, 'txn', {
        compares: [],
        success,
        failure: []
      })
    }
    this.world.run(this.world.nowMs + 1_000)
    for (const member of this.members) this.world.killMachine(machineOf(member), false)
    this.events.length = 0
  }

  restart(): void {
    for (const member of this.members) this.world.restartMachine(machineOf(member))
    this.world.run(this.world.nowMs + 5_000)
  }

  /** Returns the number of keys that each member serves, or null for a member that rejects the read. */
  keyCounts(): (number | null)[] {
    return this.members.map(member => {
      const read = this.world.client.call(member as Ref<StoreMemberProtocol>, 1_000, 'range', {
        key: 'key-',
        end: 'key.'
      })
      return read.ok ? read.value.count : null
    })
  }

  readBackup(): ReturnType<typeof readStoppedStore> {
    const disks = this.members.map((member): [string, StoppedDisk] => {
      const volume = this.world.machine(machineOf(member)).disk.volume(member)
      const segments = volume
        .recover()
        .map(({ sequence }) => ({ sequence, bytes: volume.segment(sequence) as Uint8Array }))
      return [
        member,
        {
          segments,
          mark: volume.mark,
          readFile: name => (volume.file(name) === null ? undefined : [volume.file(name) as Uint8Array])
        }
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
    const canRecover = 2 * lost < size
    for (const [seed, loss] of [...lossKinds, ...lossKinds].entries()) {
      const hasSnapshots = seed >= lossKinds.length
      const label = `${loss}, ${hasSnapshots ? 'with' : 'without'} snapshots`
      const cluster = new SimulatedStore(size, seed, hasSnapshots ? 5 : 1_000)
      const victims = cluster.members.slice(0, lost)
      for (const actor of victims) cluster.world.machine(machineOf(actor)).disk.volume(actor).loseFiles(loss)
      const backup = cluster.readBackup()
      t.equal(
        backup.loss === undefined,
        canRecover,
        `${label}: a backup counts as complete only if a majority is intact`
      )
      if (lost < size)
        t.equal(backup.content?.mvcc.revision, keyCount + 1, 'the data of an intact member can be backed up')
      cluster.restart()
      t.strictSame(cluster.keyCounts(), Array(size).fill(canRecover ? keyCount : null), label)
      const rejoined = victims.filter(victim => cluster.events.includes(`${victim} rejoined`))
      t.strictSame(rejoined, canRecover ? victims : [])
      if (!canRecover) t.notOk(cluster.events.some(event => event.endsWith('became leader')))
    }
  })
}

t.test(
  'a known member with a completely empty disk reports a missing log instead of starting as a new member',
  async t => {
    const world = new World({ seed: 1, ports: storePorts })
    const members = ['control-0/store']
    const reasons: unknown[] = []
    world.onLog(({ event, fields }) => void (event === 'cannot begin' && reasons.push(fields.reason)))
    world.start('control-0/store', store, { clusterId: 'c', members, knownMembers: members })
    world.run(5_000)
    t.strictSame(reasons, ['the log is missing, and there is no other member to rejoin from: restore a backup'])
  }
)
