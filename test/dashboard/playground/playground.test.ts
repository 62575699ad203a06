// Tests that the playground is deterministic for a given seed and actions, and that a rewound run equals one that was never rewound.

import t from 'tap'
import { Chronicle } from '../../../lib/dashboard/cluster-history/index.js'
import { Conductor, Playground, playgroundsOf } from '../../../lib/dashboard/playground/index.js'
import { hasWords, wordsOf } from '../../../lib/runtime/trace/index.js'
import { cast, web } from './cast.js'

const second = 1_000_000
const tenth = second / 10
const upUs = 2 * second

/** Creates a playground and collects its records and rejections. */
function newPlayground(script = [], seed = 7) {
  const chronicle = new Chronicle()
  const records = []
  const refusals = []
  const record = told => {
    records.push(told)
    chronicle.add([told])
  }
  const playground = new Playground({ cast, seed, script, record, refused: (_done, reason) => refusals.push(reason) })
  return { playground, chronicle, records, refusals }
}

const answerOf = (playground, pending, limitUs = 10 * second) => {
  const untilUs = playground.nowUs + limitUs
  while (!pending.done && playground.nowUs < untilUs) playground.run(playground.nowUs + 10_000)
  return pending.value
}
const readyPods = chronicle =>
  chronicle
    .objectsAt(chronicle.untilUs, 'pods/')
    .filter(pod => pod.status?.conditions?.some(({ type, status }) => type === 'Ready' && status === 'True'))
const leadersOf = records => records.filter(({ what, event }) => what === 'note' && event === 'became leader').map(({ address }) => address)

t.test('a user can apply objects, kill the leader to cause an election, and delete objects', async t => {
  const { playground, chronicle, records } = newPlayground()
  playground.run(upUs)
  t.strictSame(answerOf(playground, playground.perform({ action: 'apply', text: web })), { ok: true, text: 'Deployment web was applied.' })
  playground.run(playground.nowUs + 3 * second)
  t.equal(readyPods(chronicle).length, 4, 'four pods are ready')

  const [first] = leadersOf(records)
  const killed = playground.perform({ action: 'kill', targets: [first], power: true })
  t.match(killed.value, { ok: true, text: /restarts in 1 s/ })
  playground.run(playground.nowUs + 3 * second)
  t.equal(leadersOf(records).length, 2, 'a new leader is elected')
  t.not(leadersOf(records)[1], first)
  t.hasStrict(
    records.filter(({ what }) => what === 'deed').map(({ text, isHarm }) => [text, isHarm]),
    [
      ['You apply objects', false],
      [`You cut the power of ${first}`, true]
    ],
    'each action is recorded once with its description'
  )

  t.hasStrict(answerOf(playground, playground.perform({ action: 'remove', key: 'deployments/default/web' })), { ok: true })
  playground.run(playground.nowUs + 40 * second)
  t.strictSame(readyPods(chronicle), [], "the Deployment's pods are deleted")
  t.match(playground.perform({ action: 'remove', key: 'deployments/default/web' }).value, {
    ok: false,
    text: /deployments\/default\/web no longer exists/
  })
})

t.test('a machine restarts after a power loss, but waits to be resumed if stayDown is set', async t => {
  const { playground, chronicle } = newPlayground()
  const stateOf = address => chronicle.actorAt(address, chronicle.untilUs)?.state
  playground.run(upUs)
  playground.perform({ action: 'kill', targets: ['worker-1'], power: true })
  playground.run(playground.nowUs + 0.3 * second)
  t.equal(stateOf('worker-1/kubelet'), 'down')
  t.match(playground.perform({ action: 'kill', targets: ['worker-1'] }).value, { ok: false, text: /already down/ })
  playground.run(playground.nowUs + 4 * second)
  t.equal(stateOf('worker-1/kubelet'), 'running')

  for (const target of ['worker-2', 'control-2/store']) {
    const actor = target === 'worker-2' ? 'worker-2/kubelet' : target
    playground.perform({ action: 'kill', targets: [target], stayDown: true })
    playground.run(playground.nowUs + 20 * second)
    t.equal(stateOf(actor), 'down', `${target} stays down`)
    playground.perform({ action: 'resume', targets: [target] })
    playground.run(playground.nowUs + 3 * second)
    t.equal(stateOf(actor), 'running', `${target} is running again`)
  }
})

t.test('a leader that loses power goes silent, and is replaced only after an election timeout', async t => {
  for (const part of ['machine', 'thread']) {
    const { playground, records } = newPlayground()
    playground.run(upUs)
    const [leader] = leadersOf(records)
    const [machine] = leader.split('/')
    const target = part === 'machine' ? machine : leader
    playground.perform({ action: 'kill', targets: [target], power: true, stayDown: true })
    playground.run(upUs + 3 * second)
    const said = records.filter(({ what, from, sentUs }) => what === 'message' && from.startsWith(target) && sentUs > upUs + 100)
    t.strictSame(
      said.filter(({ to }) => to !== `root/${machine}`),
      [],
      `only the supervisor is notified that the ${part} is down`
    )
    t.ok(records.findLast(({ event }) => event === 'became leader').atUs > upUs + 0.2 * second)
  }
})

t.test('a controller killed with stayDown stays down when the controller manager restarts', async t => {
  const { playground, chronicle } = newPlayground()
  const target = 'control-0/deployment-controller'
  const after = deed => {
    const { value } = playground.perform(deed)
    playground.run(playground.nowUs + 3 * second)
    return { ...value, pods: readyPods(chronicle).length }
  }
  playground.run(upUs)
  t.equal(after({ action: 'apply', text: web }).pods, 4)
  t.equal(after({ action: 'kill', targets: [target], power: true }).ok, false)
  for (const [replicas, end] of [
    [2, { action: 'resume', targets: [target] }],
    [3, { action: 'resume', targets: ['control-0'] }],
    [1, { action: 'heal', targets: [], all: true }]
  ]) {
    const { pods } = after({ action: 'kill', targets: [target], stayDown: true })
    t.equal(after({ action: 'apply', text: web.replace('replicas: 4', `replicas: ${replicas}`) }).pods, pods)
    t.equal(after({ action: 'kill', targets: ['control-0/controller-manager'] }).pods, pods)
    t.equal(after(end).pods, replicas, JSON.stringify(end))
  }
})

t.test('machines can be partitioned, slowed down and healed', async t => {
  const { playground, chronicle } = newPlayground()
  playground.run(upUs)
  playground.perform({ action: 'cut', targets: ['worker-1', 'control-0'] })
  t.strictSame([...chronicle.networkAt(upUs).cuts].sort(), ['control-0>worker-1', 'worker-1>control-0'])
  playground.perform({ action: 'slow', targets: ['worker-2', 'control-0'], delayMs: 100 })
  t.ok(chronicle.networkAt(upUs).slowMs['worker-2>control-0'] >= 100)
  playground.perform({ action: 'pause', targets: ['control-1/store'] })
  t.equal(chronicle.actorAt('control-1/store', upUs)?.state, 'paused')
  playground.perform({ action: 'heal', targets: [], all: true })
  t.match(chronicle.networkAt(upUs), { cuts: { length: 0 }, slowMs: {} })
  t.equal(chronicle.actorAt('control-1/store', upUs)?.state, 'running')
})

t.test('a fault on a role waits for the election, is recorded before its effects, and expires in virtual time', async t => {
  const { playground, chronicle, records } = newPlayground()
  t.hasStrict(answerOf(playground, playground.perform({ action: 'kill', targets: ['store:leader'], forMs: 1_000 })), { ok: true })
  playground.run(playground.nowUs + 0.9 * second)
  const [leader] = leadersOf(records)
  t.hasStrict(
    records.find(({ what }) => what === 'deed'),
    { text: `You kill ${leader}`, targets: [leader] }
  )
  t.equal(chronicle.actorAt(leader, playground.nowUs)?.state, 'down')
  playground.run(playground.nowUs + 0.3 * second)
  t.equal(chronicle.actorAt(leader, playground.nowUs)?.state, 'running')

  const from = records.length
  playground.perform({ action: 'pause', targets: ['scheduler'] })
  t.hasStrict(records.slice(from), [{ what: 'deed' }, { what: 'actor', state: 'paused' }])
})

t.test('an invalid action is rejected and not recorded', async t => {
  const { playground, records } = newPlayground()
  playground.run(upUs)
  const rows = [
    [{ action: 'kill', targets: ['control-9'] }, /no actor, thread or machine "control-9"/],
    [{ action: 'kill', targets: ['root/you'] }, /no actor/],
    [{ action: 'pause', targets: ['control-0/nobody'] }, /no actor/],
    [{ action: 'cut', targets: ['control-9'] }, /no machine "control-9": control-0/],
    [{ action: 'cut', targets: ['worker-1', 'worker-1'] }, /no link to itself/]
  ]
  for (const [deed, text] of rows) t.match(playground.perform(deed).value, { ok: false, text }, text.source)
  t.strictSame(playground.deeds, [])
  t.notOk(records.some(({ what }) => what === 'deed'))
})

const script = [
  { atUs: upUs, deed: { action: 'apply', text: web } },
  { atUs: upUs + 700_123, deed: { action: 'kill', targets: ['control-0'], power: true } },
  { atUs: upUs + 700_123, deed: { action: 'cut', targets: ['worker-2'] } },
  { atUs: 4 * second, deed: { action: 'heal', targets: [], all: true } }
]

t.test('the same seed and actions give the same records, however often the run pauses', async t => {
  const once = newPlayground(script)
  once.playground.run(8 * second)
  const again = newPlayground(script)
  while (again.playground.nowUs < 8 * second) again.playground.run(Math.min(8 * second, again.playground.nowUs + 33_333))
  t.equal(again.playground.hash, once.playground.hash)
  t.strictSame(again.records, once.records)
  t.strictSame(again.playground.deeds, script)
  const other = newPlayground(script, 8)
  other.playground.run(8 * second)
  t.not(other.playground.hash, once.playground.hash)
})

t.test('an action with a word cue gives the same run as that action at the time of the match', async t => {
  const kill = { action: 'kill', targets: ['control-0/scheduler'] }
  const words = 'scheduler POST bind'
  const planned = [
    { atUs: upUs, deed: { action: 'apply', text: web } },
    { words, deed: kill },
    { words: 'no such thing', deed: kill }
  ]
  const once = newPlayground(planned)
  once.playground.run(upUs + tenth)
  const { deeds } = once.playground
  t.hasStrict(deeds, [{ atUs: upUs }, { deed: kill }])
  const said = once.records.find(record => record.what === 'message' && record.atUs >= upUs && hasWords(record, wordsOf(words)))
  t.ok(Math.abs(deeds[1].atUs - said.atUs) <= 1)
  for (const script of [planned, deeds]) {
    const again = newPlayground(script)
    while (again.playground.nowUs < upUs + tenth) again.playground.run(Math.min(upUs + tenth, again.playground.nowUs + 777))
    t.equal(again.playground.hash, once.playground.hash)
  }
  t.notOk(once.playground.reach({ words: 'became leader' }, 5 * second), 'a cue is not matched before the script has finished')
  once.playground.run(70 * second)
  t.match(once.refusals, [/no message or event matched “no such thing” within 60 s/])
  t.equal(deeds.length, 2)
})

t.test('a run is limited to 1000 actions', async t => {
  const { playground } = newPlayground()
  for (let deeds = 0; deeds < 1000; deeds++) playground.perform({ action: 'heal', targets: [], all: true })
  t.match(playground.perform({ action: 'heal', targets: [], all: true }).value, { ok: false, text: /limited to 1000 actions/ })
  t.equal(playground.deeds.length, 1000)
})

t.test('a script reports an invalid action and continues', async t => {
  const { playground, refusals } = newPlayground([{ atUs: second, deed: { action: 'kill', targets: ['moon'] } }, ...script])
  playground.run(upUs + 1)
  t.match(refusals, [/moon/])
  t.equal(playground.deeds.length, 1)
})

// The player

/** Creates a player whose listener adds each batch to a history and acknowledges it immediately. */
function newShow(piece) {
  const show = { chronicle: new Chronicle(), answers: new Map(), speeds: [], told: [], deeds: [], longest: 0 }
  const audience = {
    batch(records, nowUs) {
      show.chronicle.add(records)
      show.chronicle.reach(nowUs)
      show.longest = Math.max(show.longest, records.length)
      show.conductor.taken()
    },
    paced: speed => show.speeds.push(speed),
    told: text => show.told.push(text),
    did: deeds => {
      show.deeds = deeds
    },
    answered: (id, answer) => show.answers.set(id, answer)
  }
  show.conductor = new Conductor(playgroundsOf(cast), piece, audience)
  show.until = (is, turnsMax = 20_000) => {
    for (let turns = 0; turns < turnsMax && !is(); turns++) show.conductor.advance(16, () => false)
    return is()
  }
  return show
}
const contentOf = (chronicle, us) => ({
  messages: chronicle.messagesBetween(0, us).filter(({ atUs }) => atUs <= us),
  events: chronicle.eventsBetween(0, us),
  actors: chronicle.actorsAt(us),
  objects: chronicle.objectsAt(us),
  network: chronicle.networkAt(us)
})

t.test('a rewound run continues as if the discarded part had never happened', async t => {
  const show = newShow({ seed: 7, deeds: script.slice(0, 2), at: { atUs: 5 * second } })
  t.ok(show.until(() => show.conductor.nowUs >= 5 * second))
  const us = 3 * second
  show.conductor.goOnFrom(us)
  show.chronicle.truncate(us)
  show.conductor.perform(1, { action: 'cut', targets: ['worker-1'] })
  show.conductor.setSpeed(10)
  t.ok(show.until(() => show.answers.has(1) && show.conductor.nowUs >= 6 * second))
  t.hasStrict(show.answers.get(1), { ok: true })

  const fresh = newPlayground([...script.slice(0, 2), { atUs: us, deed: { action: 'cut', targets: ['worker-1'] } }])
  fresh.playground.run(6 * second)
  t.strictSame(show.deeds, fresh.playground.deeds)
  t.strictSame(contentOf(show.chronicle, 6 * second), contentOf(fresh.chronicle, 6 * second))
})

t.test('action results in the playground do not suggest CLI commands', async t => {
  const show = newShow({ seed: 7, deeds: [], at: { atUs: tenth } })
  show.conductor.perform(1, { action: 'lose', targets: ['worker-1'] })
  show.conductor.perform(2, { action: 'kill', targets: ['worker-7'] })
  t.ok(show.until(() => show.answers.size === 2))
  t.match(show.answers.get(1).text, /until you heal it$/)
  t.match(show.answers.get(2).text, /the nearest are [^`]+$/)
})

t.test('the first election and elections caused by the user play in slow motion', async t => {
  const show = newShow({ seed: 7, deeds: [] })
  t.ok(show.until(() => show.speeds.length > 0))
  t.ok(show.speeds[0] < 0.01, 'playback starts slowly')
  t.strictSame(
    show.chronicle.eventsBetween(0, Number.POSITIVE_INFINITY).filter(({ event }) => event === 'became leader'),
    [],
    'there is no leader yet'
  )
  t.ok(show.until(() => show.speeds.length === 3))
  t.strictSame([...show.speeds].sort(), show.speeds, 'the speed increases at each change')
  const [usual] = show.speeds.slice(-1)
  const { address } = show.chronicle.eventsBetween(0, Number.POSITIVE_INFINITY).find(({ event }) => event === 'became leader')
  show.conductor.perform(1, { action: 'kill', targets: [address] })
  t.ok(show.until(() => show.speeds.length === 5))
  t.ok(show.speeds[3] < usual)
  t.equal(show.speeds[4], usual)
})

t.test('pausing keeps the automatic speed changes, and choosing a speed disables them', async t => {
  const show = newShow({ seed: 7, deeds: [] })
  t.ok(show.until(() => show.speeds.length > 0))
  const [first] = show.speeds
  show.conductor.setSpeed(0)
  const { nowUs } = show.conductor
  show.until(() => false, 100)
  t.equal(show.conductor.nowUs, nowUs, 'time does not advance while paused')
  show.conductor.setSpeed(first)
  t.ok(
    show.until(() => show.speeds.length > 1),
    'playback speeds up automatically after resuming'
  )
  show.conductor.setSpeed(1)
  const told = show.speeds.length
  t.ok(show.until(() => show.conductor.nowUs > second))
  t.equal(show.speeds.length, told)
})

t.test('the player reaches the time in a link even if nothing happens just before it', async t => {
  for (const atMs of [1_000, 1_020, 1_045, 1_061, 1_080]) {
    const show = newShow({ seed: 7, deeds: [], at: { atUs: atMs * 1000 } })
    for (let turns = 0; turns < 100; turns++) show.conductor.advance(16, () => true) // One step at a time.
    t.equal(show.chronicle.untilUs, atMs * 1000)
  }
})

t.test('the simulation waits while the listener does not acknowledge batches', async t => {
  const batches = []
  const silent = { batch: records => batches.push(records), paced() {}, told() {}, did() {}, answered() {} }
  const conductor = new Conductor(playgroundsOf(cast), { seed: 7, deeds: [], at: { atUs: 20 * second } }, silent)
  for (let turns = 0; turns < 100; turns++) conductor.advance(16, () => true)
  t.equal(batches.length, 2)
  const { nowUs } = conductor
  t.ok(nowUs < second)
  conductor.taken()
  conductor.advance(16, () => true)
  t.ok(conductor.nowUs > nowUs)
})
