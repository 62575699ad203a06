// Tests the answers that the timeline gives for its sentences and objects, in a simulated cluster.

import t from 'tap'
import {
  explainObjectAt,
  explainSentence,
  FaultImpactTracker,
  storyOf
} from '../../../../../lib/observability/history/story/index.js'
import { Playground } from '../../../../../lib/tools/dashboard/playground/index.js'
import { messagesOfSteps } from '../../../../../lib/tools/dashboard/views/index.js'
import { playgroundActors, webManifest } from '../../../tools/dashboard/playground/fixture-cluster.js'
import { historyFrom, second } from '../trace-record-builders.js'

const records = []
const playground = new Playground({ cast: playgroundActors, seed: 7, record: record => records.push(record) })
playground.run(2 * second)
playground.perform({ action: 'apply', text: webManifest })
playground.run(5 * second)
playground.perform({ action: 'kill', targets: ['worker-1'], stayDown: true })
playground.run(48 * second)
playground.perform({ action: 'pause', targets: ['worker-2'] })
playground.run(104 * second)
const leader = records.findLast(({ what, facts }) => what === 'actor' && facts.role === 'leader').address
playground.perform({ action: 'kill', targets: [leader] })
playground.run(109 * second)

const history = historyFrom(records)
const answerTo = pattern =>
  explainSentence(
    history,
    storyOf(history).findLast(({ text }) => pattern.test(text))
  )
const textsOf = ({ shortChain }) => shortChain.map(({ text }) => text)
const podKey = history
  .objectRecordsAt(history.untilUs, 'pods/')
  .find(({ object }) => object.spec.nodeName === 'worker-1').key

t.test('a sentence leads to the fault that the record gives as its cause, and to no other', async t => {
  t.match(textsOf(answerTo(/worker-1 is NotReady/)), [/^You killed worker-1/, /marked worker-1 unreachable/])
  t.notMatch(textsOf(answerTo(/worker-1 is NotReady/)).join(), /worker-2/)
  t.match(textsOf(answerTo(/store becomes leader/)), [/^You killed control-/, /became the leader/])
  t.match(textsOf(answerTo(/store restarts/)), [/^You killed control-/])
  t.match(textsOf(answerTo(/scheduler becomes leader/)), [/took Lease kube-scheduler/])
})

t.test('a sentence without a recorded cause says so', async t => {
  t.hasStrict(answerTo(/stores start/), { note: 'The record has no cause for this.' })
  t.match(answerTo(/^You kill worker-1/), { shortChain: [{ type: 'fault' }], note: /from outside/ })
  const released = historyFrom(records.filter(({ what }) => what !== 'history'))
  t.match(explainObjectAt(released, podKey, history.untilUs).note, /no causes/)
})

t.test('an object is explained as of the given moment', async t => {
  t.match(explainObjectAt(history, podKey, second).note, /does not exist yet/)
  t.notMatch(textsOf(explainObjectAt(history, podKey, 4 * second)).join(), /killed/)
  const later = explainObjectAt(history, podKey, history.untilUs)
  t.match(textsOf(later).join(), /You killed worker-1.*marked the pod not ready/)
  t.not(later.waiting.length, 0)
})

t.test('the messages of a chain are those of its writes', async t => {
  const messages = messagesOfSteps(history, answerTo(/worker-1 is NotReady/).steps)
  const requests = messages.filter(({ type }) => type === 'request').map(({ text }) => text)
  t.match(requests, [/nodes\/worker-1\/status/])
  t.equal(requests.length, 1)
})

t.test('a fault is not reported as noticed because of a reaction to an earlier fault', async t => {
  const tracker = new FaultImpactTracker()
  const noticedUs = storyOf(history).find(({ text }) => text === 'worker-1 is NotReady').atUs
  // The API server records the cause of a write a moment after the write is visible.
  tracker.add(records.filter(({ atUs }) => atUs <= noticedUs + second))
  const [kill, pause] = history.causes.at().faults.started.map(({ atUs, entry: { id, action, targets } }) => ({
    id,
    atUs,
    deed: action,
    targets,
    isHarm: true
  }))
  t.equal(tracker.impactOf(kill, undefined, { isAffected: false }).noticedUs, noticedUs)
  t.hasStrict(tracker.impactOf(pause, undefined, { isAffected: false }), { noticedUs: undefined, hasReactions: true })
})
