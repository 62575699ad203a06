// Tests that the playground is deterministic for a given seed and actions, and that a rewound run equals one that was
// never rewound.

import t from 'tap'
import { ClusterHistory } from '../../../../../lib/observability/history/cluster/index.js'
import { matchesSearchTerms, parseSearchTerms } from '../../../../../lib/runtime/trace/index.js'
import { Playground, PlaygroundPlayer, playgroundFactory } from '../../../../../lib/tools/dashboard/playground/index.js'
import { activityOf } from '../../../../../lib/tools/dashboard/views/index.js'
import { actionsIn } from '../../../observability/history/trace-record-builders.js'
import { playgroundActors, webManifest } from './fixture-cluster.js'

const second = 1_000_000
const tenth = second / 10
const upUs = 2 * second

/** Creates a playground and collects its records and rejections. */
function newPlayground(script = [], seed = 7) {
  const history = new ClusterHistory()
  const records = []
  const rejections = []
  const record = traceRecord => {
    records.push(traceRecord)
    history.add([traceRecord])
  }
  const playground = new Playground({
    cast: playgroundActors,
    seed,
    script,
    record,
    onRejected: (_done, reason) => rejections.push(reason)
  })
  return { playground, history, records, refusals: rejections }
}

const awaitResult = (playground, pending, limitUs = 10 * second) => {
  const untilUs = playground.nowUs + limitUs
  while (!pending.done && playground.nowUs < untilUs) playground.run(playground.nowUs + 10_000)
  return pending.value
}
const readyPods = history =>
  history
    .objectsAt(history.untilUs, 'pods/')
    .filter(pod => pod.status?.conditions?.some(({ type, status }) => type === 'Ready' && status === 'True'))
const leadersOf = records =>
  records.filter(({ what, event }) => what === 'note' && event === 'became leader').map(({ address }) => address)

t.test('a user can apply objects, kill the leader to cause an election, and delete objects', async t => {
  const { playground, history, records } = newPlayground()
  playground.run(upUs)
  t.strictSame(awaitResult(playground, playground.perform({ action: 'apply', text: webManifest })), {
    ok: true,
    text: 'Deployment web was applied.'
  })
  playground.run(playground.nowUs + 3 * second)
  t.equal(readyPods(history).length, 4, 'four pods are ready')

  const [first] = leadersOf(records)
  const killed = playground.perform({ action: 'kill', targets: [first], power: true })
  t.match(killed.value, { ok: true, text: /restarts in 1 s/ })
  playground.run(playground.nowUs + 3 * second)
  t.equal(leadersOf(records).length, 2, 'a new leader is elected')
  t.not(leadersOf(records)[1], first)
  t.hasStrict(
    actionsIn(records).map(({ text, isHarm }) => [text, isHarm]),
    [
      ['You apply objects', false],
      [`You cut the power of ${first}`, true]
    ],
    'each action is recorded once with its description'
  )

  t.hasStrict(awaitResult(playground, playground.perform({ action: 'remove', key: 'deployments/default/web' })), {
    ok: true
  })
  playground.run(playground.nowUs + 40 * second)
  t.strictSame(readyPods(history), [], "the Deployment's pods are deleted")
  t.match(playground.perform({ action: 'remove', key: 'deployments/default/web' }).value, {
    ok: false,
    text: /Deployment web no longer exists/
  })
})

t.test('a machine restarts after a power loss, but waits to be resumed if stayDown is set', async t => {
  const { playground, history } = newPlayground()
  const stateOf = address => history.actorAt(address, history.untilUs)?.state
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
  for (const scope of ['machine', 'thread']) {
    const { playground, records } = newPlayground()
    playground.run(upUs)
    const [leader] = leadersOf(records)
    const [machine] = leader.split('/')
    const target = scope === 'machine' ? machine : leader
    playground.perform({ action: 'kill', targets: [target], power: true, stayDown: true })
    playground.run(upUs + 3 * second)
    const sent = records.filter(
      ({ what, from, sentUs }) => what === 'message' && from.startsWith(target) && sentUs > upUs + 100
    )
    t.strictSame(
      sent.filter(({ to }) => to !== `root/${machine}`),
      [],
      `only the supervisor is notified that the ${scope} is down`
    )
    t.ok(records.findLast(({ event }) => event === 'became leader').atUs > upUs + 0.2 * second)
  }
})

t.test('a controller killed with stayDown stays down when the controller manager restarts', async t => {
  const { playground, history } = newPlayground()
  const target = 'control-0/deployment-controller'
  const performAndRun = (action, seconds = 3) => {
    const { value } = playground.perform(action)
    playground.run(playground.nowUs + seconds * second)
    return { ...value, pods: readyPods(history).length }
  }
  playground.run(upUs)
  t.equal(performAndRun({ action: 'apply', text: webManifest }).pods, 4)
  t.equal(performAndRun({ action: 'kill', targets: [target], power: true }).ok, false)
  for (const [replicas, end] of [
    [2, { action: 'resume', targets: [target] }],
    [3, { action: 'resume', targets: ['control-0'] }],
    [1, { action: 'heal', targets: [], all: true }]
  ]) {
    const { pods } = performAndRun({ action: 'kill', targets: [target], stayDown: true })
    t.equal(
      performAndRun({ action: 'apply', text: webManifest.replace('replicas: 4', `replicas: ${replicas}`) }).pods,
      pods
    )
    // The restarted manager waits for its old Lease.
    t.equal(performAndRun({ action: 'kill', targets: ['control-0/controller-manager'] }, 18).pods, pods)
    t.equal(performAndRun(end).pods, replicas, JSON.stringify(end))
  }
})

t.test('machines can be partitioned, slowed down and healed', async t => {
  const { playground, history } = newPlayground()
  playground.run(upUs)
  playground.perform({ action: 'cut', targets: ['worker-1', 'control-0'] })
  t.strictSame([...history.networkAt(upUs).cuts].sort(), ['control-0>worker-1', 'worker-1>control-0'])
  playground.perform({ action: 'slow', targets: ['worker-2', 'control-0'], delayMs: 100 })
  t.ok(history.networkAt(upUs).slowMs['worker-2>control-0'] >= 100)
  playground.perform({ action: 'pause', targets: ['control-1/store'] })
  t.equal(history.actorAt('control-1/store', upUs)?.state, 'paused')
  playground.perform({ action: 'heal', targets: [], all: true })
  t.match(history.networkAt(upUs), { cuts: { length: 0 }, slowMs: {} })
  t.equal(history.actorAt('control-1/store', upUs)?.state, 'running')
})

t.test('a timed kill of `store:leader` waits until there is a leader, and ends after its duration', async t => {
  const { playground, history, records } = newPlayground()
  t.hasStrict(
    awaitResult(playground, playground.perform({ action: 'kill', targets: ['store:leader'], forMs: 1_000 })),
    { ok: true }
  )
  playground.run(playground.nowUs + 0.9 * second)
  const [leader] = leadersOf(records)
  t.hasStrict(actionsIn(records)[0], { text: `You kill ${leader}`, targets: [leader] })
  t.equal(history.actorAt(leader, playground.nowUs)?.state, 'down')
  playground.run(playground.nowUs + 0.3 * second)
  t.equal(history.actorAt(leader, playground.nowUs)?.state, 'running')

  const from = records.length
  playground.perform({ action: 'pause', targets: ['scheduler'] })
  t.hasStrict(records.slice(from), [{ what: 'history' }, { what: 'actor', state: 'paused' }])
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
  for (const [action, text] of rows) t.match(playground.perform(action).value, { ok: false, text }, text.source)
  t.strictSame(playground.performedActions, [])
  t.strictSame(actionsIn(records), [])
})

const script = [
  { atUs: upUs, deed: { action: 'apply', text: webManifest } },
  { atUs: upUs + 700_123, deed: { action: 'kill', targets: ['control-0'], power: true } },
  { atUs: upUs + 700_123, deed: { action: 'cut', targets: ['worker-2'] } },
  { atUs: 4 * second, deed: { action: 'heal', targets: [], all: true } }
]

t.test('the same seed and actions give the same records, however often the run pauses', async t => {
  const once = newPlayground(script)
  once.playground.run(8 * second)
  const again = newPlayground(script)
  while (again.playground.nowUs < 8 * second)
    again.playground.run(Math.min(8 * second, again.playground.nowUs + 33_333))
  t.equal(again.playground.hash, once.playground.hash)
  t.strictSame(again.records, once.records)
  t.strictSame(again.playground.performedActions, script)
  const other = newPlayground(script, 8)
  other.playground.run(8 * second)
  t.not(other.playground.hash, once.playground.hash)
})

t.test('an action gives the same run whether a message triggers it or it is scheduled for that time', async t => {
  const kill = { action: 'kill', targets: ['control-0/scheduler'] }
  const words = 'scheduler POST bind'
  const planned = [
    { atUs: upUs, deed: { action: 'apply', text: webManifest } },
    { words, deed: kill },
    { words: 'no such thing', deed: kill }
  ]
  const once = newPlayground(planned)
  once.playground.run(upUs + tenth)
  const { performedActions } = once.playground
  t.hasStrict(performedActions, [{ atUs: upUs }, { deed: kill }])
  const sent = once.records.find(
    record => record.what === 'message' && record.atUs >= upUs && matchesSearchTerms(record, parseSearchTerms(words))
  )
  t.ok(Math.abs(performedActions[1].atUs - sent.atUs) <= 1)
  for (const script of [planned, performedActions]) {
    const again = newPlayground(script)
    while (again.playground.nowUs < upUs + tenth)
      again.playground.run(Math.min(upUs + tenth, again.playground.nowUs + 777))
    t.equal(again.playground.hash, once.playground.hash)
  }
  t.notOk(
    once.playground.runToCue({ words: 'became leader' }, 5 * second),
    'a cue is not matched before the script has finished'
  )
  once.playground.run(70 * second)
  t.match(once.refusals, [/no message or event matched “no such thing” within 60 s/])
  t.equal(performedActions.length, 2)
})

t.test('a run is limited to 1000 actions', async t => {
  const { playground } = newPlayground()
  for (let deeds = 0; deeds < 1000; deeds++) playground.perform({ action: 'heal', targets: [], all: true })
  t.match(playground.perform({ action: 'heal', targets: [], all: true }).value, {
    ok: false,
    text: /limited to 1000 actions/
  })
  t.equal(playground.performedActions.length, 1000)
})

t.test('a script reports an invalid action and continues', async t => {
  const { playground, refusals: rejections } = newPlayground([
    { atUs: second, deed: { action: 'kill', targets: ['moon'] } },
    ...script
  ])
  playground.run(upUs + 1)
  t.match(rejections, [/moon/])
  t.equal(playground.performedActions.length, 1)
})

// The player

/** Creates a player whose listener adds each batch to a history and acknowledges it immediately. */
function newSession(run) {
  const session = { history: new ClusterHistory(), answers: new Map(), speeds: [], told: [], deeds: [], longest: 0 }
  const listener = {
    onBatch(records, nowUs) {
      session.history.add(records)
      session.history.advanceTo(nowUs)
      session.longest = Math.max(session.longest, records.length)
      session.conductor.acknowledgeBatch()
    },
    onSpeedChange: speed => session.speeds.push(speed),
    onStatus: text => session.told.push(text),
    onActions: deeds => {
      session.deeds = deeds
    },
    onActionResult: (id, answer) => session.answers.set(id, answer)
  }
  session.conductor = new PlaygroundPlayer(playgroundFactory(playgroundActors), run, listener)
  session.until = (isDone, turnsMax = 20_000) => {
    for (let turns = 0; turns < turnsMax && !isDone(); turns++) session.conductor.advance(16, () => false)
    return isDone()
  }
  return session
}
const contentOf = (history, us) => ({
  messages: history.messagesBetween(0, us).filter(({ atUs }) => atUs <= us),
  events: history.eventsBetween(0, us),
  actors: history.actorsAt(us),
  objects: history.objectsAt(us),
  network: history.networkAt(us)
})

t.test('a rewound run continues as if the discarded part had never happened', async t => {
  const session = newSession({ seed: 7, deeds: script.slice(0, 2), at: { atUs: 5 * second } })
  t.ok(session.until(() => session.conductor.nowUs >= 5 * second))
  const us = 3 * second
  session.conductor.rewindTo(us)
  session.history.truncate(us)
  session.conductor.perform(1, { action: 'cut', targets: ['worker-1'] })
  session.conductor.setSpeed(10)
  t.ok(session.until(() => session.answers.has(1) && session.conductor.nowUs >= 6 * second))
  t.hasStrict(session.answers.get(1), { ok: true })

  const fresh = newPlayground([...script.slice(0, 2), { atUs: us, deed: { action: 'cut', targets: ['worker-1'] } }])
  fresh.playground.run(6 * second)
  t.strictSame(session.deeds, fresh.playground.performedActions)
  t.strictSame(contentOf(session.history, 6 * second), contentOf(fresh.history, 6 * second))
})

t.test('action results in the playground do not suggest CLI commands', async t => {
  const session = newSession({ seed: 7, deeds: [], at: { atUs: tenth } })
  session.conductor.perform(1, { action: 'lose', targets: ['worker-1'] })
  session.conductor.perform(2, { action: 'kill', targets: ['worker-7'] })
  t.ok(session.until(() => session.answers.size === 2))
  t.match(session.answers.get(1).text, /until you heal it$/)
  t.match(session.answers.get(2).text, /the nearest are [^`]+$/)
})

t.test('the first election and elections caused by the user play in slow motion', async t => {
  const session = newSession({ seed: 7, deeds: [] })
  t.ok(session.until(() => session.speeds.length > 0))
  t.ok(session.speeds[0] < 0.01, 'playback starts slowly')
  t.strictSame(
    session.history.eventsBetween(0, Number.POSITIVE_INFINITY).filter(({ event }) => event === 'became leader'),
    [],
    'there is no leader yet'
  )
  t.ok(session.until(() => session.speeds.length === 3))
  t.strictSame([...session.speeds].sort(), session.speeds, 'the speed increases at each change')
  const [defaultSpeed] = session.speeds.slice(-1)
  const { address } = session.history
    .eventsBetween(0, Number.POSITIVE_INFINITY)
    .find(({ event }) => event === 'became leader')
  session.conductor.perform(1, { action: 'kill', targets: [address] })
  t.ok(session.until(() => session.speeds.length === 6))
  const [timeoutSpeed, electionSpeed, laterSpeed] = session.speeds.slice(3)
  t.ok(timeoutSpeed > defaultSpeed, 'playback hurries through the election timeout')
  t.ok(electionSpeed < defaultSpeed)
  t.equal(laterSpeed, defaultSpeed)
})

t.test('automatic speed changes continue after a pause, but stop once the user chooses a speed', async t => {
  const session = newSession({ seed: 7, deeds: [] })
  t.ok(session.until(() => session.speeds.length > 0))
  const [first] = session.speeds
  session.conductor.setSpeed(0)
  const { nowUs } = session.conductor
  session.until(() => false, 100)
  t.equal(session.conductor.nowUs, nowUs, 'time does not advance while paused')
  session.conductor.setSpeed(first)
  t.ok(
    session.until(() => session.speeds.length > 1),
    'playback speeds up automatically after resuming'
  )
  session.conductor.setSpeed(1)
  const speedChangeCount = session.speeds.length
  t.ok(session.until(() => session.conductor.nowUs > second))
  t.equal(session.speeds.length, speedChangeCount)
})

t.test('the player reaches the time in a link even if nothing happens just before it', async t => {
  for (const atMs of [1_000, 1_020, 1_045, 1_061, 1_080]) {
    const session = newSession({ seed: 7, deeds: [], at: { atUs: atMs * 1000 } })
    for (let turns = 0; turns < 100; turns++) session.conductor.advance(16, () => true) // One step at a time.
    t.equal(session.history.untilUs, atMs * 1000)
  }
})

t.test('the simulation waits for its listener to acknowledge batches of records', async t => {
  const batches = []
  const stalledListener = {
    onBatch: records => batches.push(records),
    onSpeedChange() {},
    onStatus() {},
    onActions() {},
    onActionResult() {}
  }
  const player = new PlaygroundPlayer(
    playgroundFactory(playgroundActors),
    { seed: 7, deeds: [], at: { atUs: 20 * second } },
    stalledListener
  )
  for (let turns = 0; turns < 100; turns++) player.advance(16, () => true)
  t.equal(batches.length, 2)
  const { nowUs } = player
  t.ok(nowUs < second)
  player.acknowledgeBatch()
  player.advance(16, () => true)
  t.ok(player.nowUs > nowUs)
})

t.test(
  "inspecting a paused scheduler shows its waiting messages and its cache's lag, and does not change the run",
  async t => {
    const scheduler = 'control-0/scheduler'
    function play(onStep: (run: ReturnType<typeof newPlayground>) => void): string {
      const run = newPlayground()
      run.playground.run(upUs)
      onStep(run)
      run.playground.perform({ action: 'pause', targets: [scheduler] })
      run.playground.perform({ action: 'apply', text: webManifest })
      run.playground.run(upUs + second)
      onStep(run)
      run.playground.run(upUs + 2 * second)
      return run.playground.hash
    }
    const seen = []
    const hash = play(({ playground, history }) => {
      const inspection = playground.inspect(scheduler)
      const behind = activityOf(history, inspection).caches.filter(line => !line.endsWith('up to date'))
      seen.push({ hasMessages: inspection.mailbox > 0, pods: behind.find(line => line.startsWith('Pod:')) })
    })
    t.strictSame(seen, [
      { hasMessages: false, pods: undefined },
      { hasMessages: true, pods: 'Pod: 0 objects, 4 changes behind' }
    ])
    t.equal(
      play(() => undefined),
      hash
    )
  }
)
