// Compares the picture of each write's fan-out with what the informers of a simulated cluster say about themselves. The
// picture is made from the recorded messages, and the informers are inspected while the cluster runs.

import t from 'tap'
import {
  buildTopology,
  defaultClusterConfig,
  networkedEnvironment
} from '../../../../../lib/kubernetes/topology/index.js'
import { ClusterHistory } from '../../../../../lib/observability/history/cluster/index.js'
import { Playground, playgroundClusterConfig, readLink } from '../../../../../lib/tools/dashboard/playground/index.js'
import { Watches } from '../../../../../lib/tools/dashboard/views/index.js'
import { resourceOf } from '../../../../../lib/tools/dashboard/views/watches/watch-query.js'
import { historyFrom } from '../../../observability/history/trace-record-builders.js'
import { playgroundActors, webManifest } from '../playground/fixture-cluster.js'

// With one store member and quick timing, all writes come right after the scaling, whichever machine is cut off.
const replicas = { stores: 1, apiservers: 3, schedulers: 3 }
const config = { ...defaultClusterConfig, ...playgroundClusterConfig, ...replicas, timing: 'quick' }
const cast = { ...playgroundActors, machines: buildTopology(config, networkedEnvironment).machines }
// Only a record from threads is incomplete, and there work has no price by default.
const unpricedCast = {
  ...cast,
  machines: buildTopology(config, { ...networkedEnvironment, hasThreads: true }).machines
}
const service =
  'apiVersion: v1\nkind: Service\nmetadata: {name: web}\nspec: {selector: {app: web}, ports: [{port: 80}]}'
const setup = `1000:apply:${encodeURIComponent(`${webManifest}---\n${service}`)}`
const scaleUs = 2_500_000
const endUs = 22_000_000
const stepsOf = (fromUs: number, stepUs: number, count: number): number[] =>
  Array.from({ length: count }, (_, index) => fromUs + index * stepUs)
const sampleTimesUs = [...stepsOf(scaleUs, 150, 100), ...stepsOf(2_600_000, 400_000, 48)]

/** Runs a cluster in which a Deployment is scaled during a fault, and samples the caches of all actors. */
function run(seed: number, before: string, after: string, actors = cast) {
  const deeds = [setup, before, '2500:scale:deployments/default/web:7', after].filter(Boolean).join(',')
  const link = readLink(`seed=${seed}&deeds=${deeds}`)
  const history = new ClusterHistory()
  const records = []
  // The simulator runs a thread's whole batch of turns at once, so an actor can be a little ahead of its present.
  const lastTurnUs = new Map<string, number>()
  const record = added => {
    if (added.what === 'message' && added.isLost !== true) lastTurnUs.set(added.to, added.atUs)
    records.push(added)
    history.add([added])
  }
  const playground = new Playground({
    seed,
    script: link.deeds,
    cast: actors,
    record,
    onRejected: (_, reason) => t.fail(reason)
  })
  const samples = sampleTimesUs.map(us => {
    playground.run(us)
    const running = history.actorsAt(us).filter(({ state, address }) => state !== 'down' && !address.includes(':'))
    const caches = running.flatMap(({ address }) =>
      (playground.inspect(address)?.caches ?? []).map(cache => ({
        ...cache,
        address,
        us: Math.max(us, lastTurnUs.get(address) ?? 0),
        resource: resourceOf(cache.kind.split('.')[0])
      }))
    )
    return { us, caches }
  })
  playground.run(endUs)
  history.advanceTo(endUs)
  return { history, records, samples }
}

const scaledWritesOf = (watches: Watches) =>
  [...watches.writes.recent(scaleUs + 100_000)].filter(({ atUs }) => atUs > scaleUs)

/** Returns what the picture gets wrong, how often it made each claim, and the reasons that it gave. */
function compare(history: ClusterHistory, samples) {
  const watches = new Watches(history)
  const errors = new Set<string>()
  const claims = { received: 0, behind: 0, filtered: 0, unrecorded: 0, gone: 0 }
  const reasons = new Set<string>()
  for (const write of scaledWritesOf(watches)) {
    const fanOut = watches.fanOutOf(write)
    const [{ caches: initial }] = samples
    // A controller has no watch of its own.
    for (const { address, resource } of initial.filter(({ apiserver }) => apiserver !== undefined)) {
      const isListed = fanOut.watchers.some(({ watcher }) => watcher.name === address)
      if (resource === write.resource && !isListed) errors.add(`${address} is missing for ${write.key}`)
    }
    for (const receiver of fanOut.watchers)
      for (const { caches } of samples.filter(({ us }) => us >= fanOut.committedUs)) {
        const { name } = receiver.watcher
        const cache = caches.find(({ address, resource }) => address === name && resource === write.resource)
        if (cache === undefined) continue
        const { us } = cache
        const { state, obstacle } = fanOut.progressAt(receiver, us)
        const hasIt = cache.revision >= write.revision
        const isWrong = {
          received: !hasIt,
          behind: hasIt,
          filtered: cache.changedRevision === write.revision,
          gone: us < receiver.watcher.diedUs,
          unrecorded: false
        }[state]
        if (isWrong) errors.add(`${name} is ${state} for ${write.key} at revision ${write.revision}`)
        claims[state]++
        if (state === 'behind' && obstacle !== undefined) reasons.add(obstacle.text)
      }
  }
  return { errors: [...errors], claims, reasons: [...reasons] }
}

const cases = [
  ['nothing is wrong', '', '', undefined],
  ['an API server is cut off', '2000:cut:control-2', '6000:heal', 'its API server is cut off'],
  ['an API server is paused', '2000:pause:control-1/apiserver', '4000:heal', 'its API server is paused'],
  ['an API server dies', '2490:kill:control-1/apiserver', '', undefined],
  ['a rule holds watches', '2000:api:worker-1/kube-proxy:watch=hold', '4000:heal', 'it is affected by the fault api-1'],
  ['a watcher is paused', '2000:pause:worker-1/kube-proxy', '4000:heal', 'it is paused'],
  ['a node is cut off', '2000:cut:worker-2', '3500:heal', 'it is cut off from its API server'],
  ['a link is slow', '2000:slow:worker-3:by=200ms', '5000:heal', /^its link is slowed to 20\d ms$/],
  ['a link loses messages', '2000:lose:worker-1:share=0.5', '3500:heal', 'its link is losing messages'],
  ['a link reorders messages', '2000:reorder:worker-1', '3500:heal', undefined],
  ['a link duplicates messages', '2000:duplicate:worker-1', '3500:heal', undefined]
] as const

for (const [index, [title, before, after, reason]] of cases.entries())
  t.test(`the picture agrees with the informers if ${title}`, t => {
    const { history, samples } = run(index + 1, before, after)
    const { errors, claims, reasons } = compare(history, samples)
    t.comment(JSON.stringify({ claims, reasons }))
    t.strictSame(errors, [])
    t.ok(claims.received > 0 && claims.behind > 0 && claims.filtered > 0, 'each kind of claim was checked')
    t.equal(claims.unrecorded, 0, 'a complete record leaves nothing open')
    if (reason !== undefined) t.match(reasons.join('\n'), typeof reason === 'string' ? reason : new RegExp(reason, 'm'))
    if (before === '') t.strictSame(reasons, [], 'no reason is given')
    t.end()
  })

t.test('the picture claims nothing false from an incomplete record', t => {
  const { history, records, samples } = run(20, '2000:cut:control-2', '6000:heal', unpricedCast)
  const isRecent = record => record.what === 'message' && record.sentUs > scaleUs
  const gap = { what: 'gap', sinceUs: scaleUs, atUs: endUs, messages: 1 }
  const sampled = compare(
    historyFrom([...records.filter(record => !isRecent(record) || record.id % 3 > 0), gap]),
    samples
  )
  t.strictSame(sampled.errors, [], 'a third of the messages is missing')
  t.ok(sampled.claims.unrecorded > 0 && sampled.claims.received > 0)

  const withoutContents = historyFrom(records.map(record => (isRecent(record) ? { ...record, text: '' } : record)))
  const unread = compare(withoutContents, samples)
  t.strictSame(unread.errors, [], 'no message has its contents')
  const timesOf = (source: ClusterHistory) => {
    const watches = new Watches(source)
    return scaledWritesOf(watches).flatMap(write => {
      const served = watches.fanOutOf(write).watchers.filter(({ source }) => source === 'control-0/apiserver')
      return served.map(({ watcher, arrival }) => `${write.revision} ${watcher.name} ${arrival?.atUs}`)
    })
  }
  t.strictSame(timesOf(withoutContents), timesOf(history), 'the causes of the messages give the same times')
  t.end()
})
