// Tests the first difference between a run and its fork against an observer that knows only the stored objects.

import t from 'tap'
import { ClusterHistory } from '../../../../../lib/observability/history/cluster/index.js'
import { compareRuns } from '../../../../../lib/observability/history/compare/index.js'
import { describeChange } from '../../../../../lib/observability/history/why/index.js'
import { Playground, planWithout, readLink } from '../../../../../lib/tools/dashboard/playground/index.js'
import { isLong } from '../../../../support/long.js'
import { playgroundActors, webManifest } from './fixture-cluster.js'
import { drawMoves, playMoves } from './random-actions.js'

const second = 1_000_000
/** The observer sees a write a little before or after its API server records it. */
const skewUs = 100_000

const conditionOf = (object, type) => object.status?.conditions?.find(each => each.type === type)?.status

/** These are the observed facts, under the names that the history gives to the same aspects. */
const factsOf = object => ({
  created: true,
  Ready: conditionOf(object, 'Ready'),
  Available: conditionOf(object, 'Available'),
  terminating: object.metadata.deletionTimestamp !== undefined || undefined,
  node: object.spec?.nodeName !== undefined || undefined,
  NoExecute: object.spec?.taints?.flatMap(({ key, effect }) => (effect === 'NoExecute' ? key : [])).join() || undefined,
  replicas: object.spec?.replicas
})

function startRun(plan = { deeds: [] }) {
  const history = new ClusterHistory()
  const log = []
  const known = new Map()
  const observe = ({ atUs, key, object }) => {
    const facts = object === null ? { ...known.get(key), deleted: true } : factsOf(object)
    for (const [aspect, value] of Object.entries(facts))
      if (value !== known.get(key)?.[aspect]) log.push({ atUs, name: key.split('/').at(-1), key, aspect, value })
    known.set(key, facts)
  }
  const record = record => {
    history.add([record])
    if (record.what === 'object' && /^(pods|minions|deployments|replicasets)\//.test(record.key)) observe(record)
  }
  return { history, log, world: new Playground({ cast: playgroundActors, seed: 7, script: plan.deeds, record }) }
}

/** `choose` returns the fault to leave out. */
function forkAndCompare(left, choose) {
  const faults = left.world.injectedFaults.all
  const fault = choose(faults)
  const right = startRun(planWithout({ deeds: left.world.performedActions, faults }, [fault]))
  const period = { fromUs: fault.atUs, untilUs: left.world.nowUs }
  right.world.run(period.untilUs)
  const histories = { left: left.history.causes.at(), right: right.history.causes.at() }
  return { ...compareRuns(histories, period), period, histories, logs: { left: left.log, right: right.log } }
}

const countIn = (log, { key, aspect, value }) =>
  log.filter(each => each.key === key && each.aspect === aspect && each.value === value).length

/** A decision leaves no trace in the objects, so the other run is searched for its words. */
function checkSentence(t, { side, object, text, atUs }, histories) {
  const other = histories[side === 'left' ? 'right' : 'left']
  const nearby = other.changesOf(object).filter(change => Math.abs(change.atUs - atUs) < second)
  t.notOk(
    nearby.some(change => describeChange(other, change, '') === text),
    `the other run does not say at that time: ${text}`
  )
}

function checkAgainstObserver(t, { difference, period, histories, logs }) {
  if (difference !== undefined) checkSentence(t, difference, histories)
  const [own, other] = difference?.side === 'right' ? [logs.right, logs.left] : [logs.left, logs.right]
  const { type, changes = [] } = difference?.occurrence.record.entry ?? {}
  const named = own.filter(
    ({ atUs, name, aspect }) =>
      type === 'write' &&
      difference.object.endsWith(`/${name}`) &&
      changes.includes(aspect) &&
      Math.abs(atUs - difference.atUs) < skewUs
  )
  if (type === 'write' && /^(Pod|Node)\//.test(difference.object) && changes.some(aspect => aspect === 'Ready'))
    t.ok(named.length > 0, 'the observer has seen the change')
  if (named.length > 0)
    t.ok(
      named.some(fact => countIn(own, fact) > countIn(other, fact)),
      `the other run lacks it: ${difference.text}`
    )
  const isOnlyIn = (log, lacking) => fact => countIn(lacking, fact) === 0 && log.includes(fact)
  const nodeChanges = [...own, ...other].filter(({ key, aspect }) => key.startsWith('minions/') && aspect === 'Ready')
  const missed = nodeChanges
    .filter(fact => isOnlyIn(own, other)(fact) || isOnlyIn(other, own)(fact))
    .filter(({ atUs }) => atUs + skewUs < (difference?.atUs ?? period.untilUs - second))
  t.strictSame(missed, [], 'no node changes its readiness in only one run before the first difference')
}

function compareWithout(actions: string, index: number, untilS: number) {
  const apply = { atUs: second, deed: { action: 'apply', text: webManifest } }
  const original = startRun({ deeds: [apply, ...readLink(`deeds=${actions}`).deeds] })
  original.world.run(untilS * second)
  return forkAndCompare(original, faults => faults[index])
}

t.test('a pod that becomes ready in both runs is no difference', async t => {
  const comparison = compareWithout('3000:kill:worker-1:down,4000:scale:deployments/default/web:10', 0, 20)
  t.hasStrict(comparison.difference, { side: 'right' })
  checkAgainstObserver(t, comparison)
})

t.test('of two dead nodes, the difference is the one that only the original has', async t => {
  const { difference } = compareWithout('3000:kill:worker-1:down,3500:kill:worker-2:down', 0, 62)
  t.hasStrict(difference, { side: 'left', object: 'Node//worker-1' })
  t.match(difference.text, /marked worker-1 unreachable/)
})

t.test('a change that comes later in one run is reported as a delay, and is not named', async t => {
  const actions = '3000:pause:control-0/scheduler:for=4s,3100:scale:deployments/default/web:5'
  const { difference, delay } = compareWithout(actions, 0, 12)
  t.equal(difference, undefined)
  t.strictSame([delay.side, Math.round(delay.ms / 1000)], ['left', 4])
})

for (let seed = 1; seed <= (isLong ? 16 : 1); seed++)
  t.test(`the observer confirms the first difference of random fork ${seed}`, async t => {
    const original = startRun()
    playMoves(original.world, drawMoves(seed, { pauseMsMax: isLong ? 60_000 : 8_000 }))
    if (original.world.injectedFaults.all.length === 0) return t.pass('this sequence has no fault to leave out')
    checkAgainstObserver(
      t,
      forkAndCompare(original, faults => faults[seed % faults.length])
    )
  })
