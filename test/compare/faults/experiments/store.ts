// Probes a cluster whose store loses a member, its quorum or its disks, or is restored from a backup.

import { configMaps, type Experiment, inDefault, outcomeOf, type Probes, summariesOf } from '../experiment.js'
import { controlMachines, leasePath } from '../planes/plane.js'
import { actions, createConfigMap, faultOn, holdersOf, keptLeases, named, whenWritable } from './objects.js'

const stallS = 3

/** Creates four ConfigMaps a second, and resolves to the responses. */
async function writeSteadily(probe: Probes, untilS: number, data = {}) {
  const writes = []
  while (probe.elapsedS < untilS) {
    const name = `write-${writes.length}`
    writes.push(probe.send('POST', configMaps, { ...named(name), data }, { timeoutS: 10 }))
    await probe.plane.sleep(0.25)
  }
  return Promise.all(writes)
}

async function countLost(probe: Probes, writes): Promise<number> {
  let stored: any
  await probe.require('a list succeeds', async () => {
    stored = await probe.get(configMaps, { timeoutS: 10 })
    return stored
  })
  const names = new Set(stored.items.map(({ metadata }) => metadata.name))
  return writes.filter(({ status, body }) => status === 201 && !names.has(body.metadata.name)).length
}

const whenLeaderChanges = (probe: Probes, limitS: number) =>
  probe.when(async () => ['control-0', 'control-1'].includes(await probe.plane.storeLeader()), limitS)

const ofLeader = actions.map(
  (action): Experiment => ({
    name: `store leader, ${action}`,
    nodes: 0,
    async run(probe) {
      const watch = await probe.watch(`${configMaps}?watch=1`)
      await probe.plane.sleep(1)
      await probe.inject(faultOn(action, 'control-2/store'))
      const [writable, writes] = await Promise.all([whenWritable(probe, 'first', 15), writeSteadily(probe, 8)])
      probe.record('the next acknowledged write', writable)
      probe.record(
        'some writes fail or stall',
        writes.some(({ status, seconds }) => status !== 201 || seconds > stallS)
      )
      await probe.heal()
      await whenWritable(probe, 'last', 60)
      await probe.when(() => summariesOf(watch).includes('ADDED last'), 60)
      const events = summariesOf(watch)
      const missed = writes.filter(
        ({ status, body }) => status === 201 && !events.includes(`ADDED ${body.metadata.name}`)
      )
      const repeated = events.length - new Set(events).size
      probe.record('acknowledged writes', {
        lost: await countLost(probe, writes),
        missed: missed.length,
        repeated,
        watch: watch.end
      })
    }
  })
)

const followerKill: Experiment = {
  name: 'store follower, kill',
  nodes: 0,
  async run(probe) {
    const holders = await holdersOf(probe)
    await probe.inject({ action: 'kill', target: 'control-1/store' })
    await probe.at(1)
    const writes = await writeSteadily(probe, 20)
    probe.record('statuses of writes', [...new Set(writes.map(({ status }) => status))])
    probe.record('leaders', { store: await probe.plane.storeLeader(), ...(await keptLeases(probe, holders)) })
  }
}

async function failedChecks(probe: Probes, path: string) {
  const { status, body } = await probe.send('GET', path, undefined, { server: 0, timeoutS: 10 })
  return { status, failed: [...String(body).matchAll(/^\[-\](\S+)/gm)].map(([, name]) => name).sort() }
}

const quorumLoss: Experiment = {
  name: 'store quorum, kill',
  nodes: 0,
  async run(probe) {
    const send = async (method: string, path: string, body?: object, timeoutS = 5) =>
      outcomeOf(await probe.send(method, path, body, { server: 0, timeoutS }))
    const holders = await holdersOf(probe)
    for (const name of ['a', 'b', 'c']) await createConfigMap(probe, name, 0)
    const { metadata } = await probe.get(`${configMaps}?limit=1`, { server: 0 })
    await createConfigMap(probe, 'd', 0)
    const watch = await probe.watch(`${configMaps}?watch=1`, 0)
    await probe.plane.sleep(1)
    await probe.inject({ action: 'kill', target: 'control-1/store' }, { action: 'kill', target: 'control-2/store' })
    await probe.at(4)
    const writes = Promise.all([
      send('POST', configMaps, named('late'), 70),
      send('DELETE', `${configMaps}/a`, undefined, 70)
    ])
    const read = probe.send('GET', `${configMaps}/b`, undefined, { server: 0, timeoutS: 30 })
    probe.record('cached reads', [
      await send('GET', `${configMaps}?resourceVersion=0`),
      await send('GET', `${configMaps}/b?resourceVersion=0`)
    ])
    probe.record('the next page of a list', await send('GET', `${configMaps}?limit=1&continue=${metadata.continue}`))
    probe.record(
      'an exact list',
      await send('GET', `${configMaps}?resourceVersionMatch=Exact&resourceVersion=${metadata.resourceVersion}`)
    )
    await probe.at(15)
    probe.record(
      'health checks',
      await Promise.all(['/readyz', '/livez', '/healthz'].map(path => failedChecks(probe, path)))
    )
    probe.record('writes', await writes)
    probe.record('a read of the latest state', outcomeOf(await read))
    await probe.at(50)
    probe.record('an open watch', watch.end)
    probe.record('the cache after 50 s', [
      await send('GET', `${configMaps}?resourceVersion=0`),
      await probe.resume(metadata.resourceVersion, 0)
    ])
    await probe.heal()
    await probe.require('the cache serves', () => probe.get(`${configMaps}?resourceVersion=0`, { server: 0 }))
    probe.record('a resumed watch', await probe.resume(metadata.resourceVersion, 0))
    await probe.when(async () => !Object.values(await keptLeases(probe, holders)).includes(true), 90)
    probe.record('leaders', await keptLeases(probe, holders))
  }
}

const slowLeader: Experiment = {
  name: 'store leader, slow disk',
  nodes: 0,
  async run(probe) {
    await probe.inject({ action: 'slow-disk', target: 'control-2/store', delayMs: 4000 })
    const writes = await writeSteadily(probe, 10)
    await probe.heal()
    probe.record('lost writes', await countLost(probe, writes))
    await probe.at(5)
    probe.record('another member leads', (await probe.plane.storeLeader()) !== 'control-2')
  }
}

const slowDisks: Experiment = {
  name: 'all store members, slow disk',
  nodes: 0,
  async run(probe) {
    const holders = await holdersOf(probe)
    await probe.inject(
      ...controlMachines.map(name => ({ action: 'slow-disk', target: `${name}/store`, delayMs: 150 }) as const)
    )
    await probe.at(2)
    const write = await probe.send('POST', configMaps, named('slow'), { timeoutS: 20 })
    probe.record('a write', { ...outcomeOf(write), waitsForDisk: write.seconds >= 0.15 })
    await probe.at(20)
    probe.record('leaders', { store: await probe.plane.storeLeader(), ...(await keptLeases(probe, holders)) })
  }
}

const largeData = { text: 'x'.repeat(200_000) }

const fullLeader: Experiment = {
  name: 'store leader, full disk',
  nodes: 0,
  async run(probe) {
    await probe.inject({ action: 'fill-disk', target: 'control-2/store' })
    const [change, writes] = await Promise.all([whenLeaderChanges(probe, 20), writeSteadily(probe, 5, largeData)])
    probe.record('another member leads', change)
    probe.mark()
    probe.record('later writes', { next: await whenWritable(probe, 'later', 20), lost: await countLost(probe, writes) })
  }
}

const fullDisks: Experiment = {
  name: 'all store members, full disk',
  nodes: 0,
  async run(probe) {
    await probe.inject(...controlMachines.map(name => ({ action: 'fill-disk', target: `${name}/store` }) as const))
    const writes = await writeSteadily(probe, 5, largeData)
    const { status } = await probe.send('POST', configMaps, { ...named('late'), data: largeData })
    const cached = await probe.send('GET', `${inDefault}/serviceaccounts?resourceVersion=0`)
    probe.record('requests', { isWriteAcknowledged: status === 201, cachedList: cached.status })
    await probe.heal()
    probe.record('after space is freed', {
      isWritable: (await whenWritable(probe, 'later', 90)) !== 'never',
      lost: await countLost(probe, writes)
    })
  }
}

const quota: Experiment = {
  name: 'store quota',
  nodes: 0,
  storeQuotaBytes: 8 << 20,
  async run(probe) {
    const holders = await holdersOf(probe)
    let last: any
    for (let index = 0; index < 200 && (last?.status ?? 201) === 201; index++)
      last = await probe.send('POST', configMaps, { ...named(`large-${index}`), data: largeData }, { timeoutS: 20 })
    probe.mark()
    probe.record('a write and a read', {
      write: [last.status, last.body.message.includes('etcdserver: mvcc: database space exceeded')],
      read: (await probe.send('GET', `${configMaps}/large-0`)).status
    })
    await probe.at(20)
    const { renewTime } = (await probe.get(leasePath('scheduler'))).spec
    await probe.at(25)
    const later = await probe.get(leasePath('scheduler'))
    probe.record('Leases', { areRenewed: later.spec.renewTime !== renewTime, ...(await keptLeases(probe, holders)) })
  }
}

const restore: Experiment = {
  name: 'store restore',
  nodes: 0,
  hasBackups: true,
  async run(probe) {
    const saved = await createConfigMap(probe, 'saved')
    const restoreBackup = await probe.plane.backUp()
    await probe.request('DELETE', `${configMaps}/saved`)
    let last = await createConfigMap(probe, 'unsaved')
    for (let count = 0; count < 400; count++)
      last = await probe.request('PATCH', `${configMaps}/unsaved`, { data: { count: `${count}` } })
    const watch = await probe.watch(`${configMaps}?watch=1&resourceVersion=${last.metadata.resourceVersion}`)
    await restoreBackup()
    probe.record('an open watch', { how: watch.end.how, events: summariesOf(watch) })
    const list = await probe.get(configMaps)
    probe.record('objects', {
      names: list.items.map(({ metadata }) => metadata.name),
      hasSameUid: list.items.some(({ metadata }) => metadata.uid === saved.metadata.uid),
      isVersionLower: Number(list.metadata.resourceVersion) < Number(last.metadata.resourceVersion)
    })
    const resumed = probe.resume(last.metadata.resourceVersion, 1)
    await createConfigMap(probe, 'new')
    probe.record('a resumed watch', await resumed)
    probe.record(
      'a list at the last seen version',
      outcomeOf(await probe.send('GET', `${configMaps}?resourceVersion=${last.metadata.resourceVersion}`))
    )
  }
}

const rollingRestart: Experiment = {
  name: 'all store members, rolling restart',
  nodes: 0,
  async run(probe) {
    const holders = await holdersOf(probe)
    const watch = await probe.watch(`${configMaps}?watch=1`)
    probe.mark()
    const writing = writeSteadily(probe, 24)
    for (const name of controlMachines) {
      await probe.plane.sleep(1)
      await probe.plane.inject({ action: 'stop', target: `${name}/store` })
      await probe.plane.sleep(3)
      await probe.plane.heal()
      await probe.plane.sleep(4)
    }
    const writes = await writing
    const failed = writes.filter(({ status }) => status !== 201)
    probe.record('writes', { doMostSucceed: failed.length < writes.length / 10, lost: await countLost(probe, writes) })
    probe.record('an open watch and the leaders', { end: watch.end, ...(await keptLeases(probe, holders)) })
  }
}

export const storeExperiments = [
  ...ofLeader,
  rollingRestart,
  followerKill,
  quorumLoss,
  slowLeader,
  slowDisks,
  fullLeader,
  fullDisks,
  quota,
  restore
]
