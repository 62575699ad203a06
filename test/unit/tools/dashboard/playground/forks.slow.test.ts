// Tests that a fork is its original up to the fault that it lacks, in the playground's cluster and in an experiment.

import t from 'tap'
import { ExperimentPlayground } from '../../../../../lib/hosts/simulator/experiment/index.js'
import { clusterActors } from '../../../../../lib/hosts/simulator/node/cluster-seed.js'
import { runInSimulator } from '../../../../../lib/hosts/simulator/node/run-chaos-experiment.js'
import { ClusterHistory } from '../../../../../lib/observability/history/cluster/index.js'
import { problemsAt } from '../../../../../lib/observability/history/story/index.js'
import { readSubmittedExperiment } from '../../../../../lib/tools/chaos/experiment/index.js'
import {
  findOpeningUs,
  PlaygroundPlayer,
  planWithout,
  playgroundFactory,
  readLink
} from '../../../../../lib/tools/dashboard/playground/index.js'
import { incidentFiles } from '../../chaos/incidents.js'
import { playgroundActors, webManifest } from './fixture-cluster.js'

const second = 1_000_000
const framesMax = 20_000
const createCluster = playgroundFactory(playgroundActors)
const experimentOf = name => readSubmittedExperiment({ text: incidentFiles[name] })
const incidentFactory = name => options =>
  new ExperimentPlayground({ ...options, cast: clusterActors, experiment: experimentOf(name) })

/** Plays a run up to its goal, and keeps what a page would know of it. */
function play(createWorld, run) {
  const page = { history: new ClusterHistory(), statuses: [], without: run.without, hasArrived: false }
  const player = new PlaygroundPlayer(createWorld, run, {
    onBatch(records, nowUs) {
      page.history.add(records)
      page.history.advanceTo(nowUs)
      player.acknowledgeBatch()
    },
    onActions: deeds => Object.assign(page, { deeds, hasArrived: true }),
    onOutline: outline => Object.assign(page, outline),
    onStatus: text => page.statuses.push(text),
    onSpeedChange() {},
    onActionResult() {}
  })
  const catchUp = () => {
    page.hasArrived = false
    for (let frame = 0; frame < framesMax && !page.hasArrived; frame++) player.skip(1)
  }
  const forkWithout = fault => {
    const plan = planWithout(page, [fault])
    player.rewindTo(fault.atUs - 1, { ...plan, untilUs: player.nowUs })
    page.history.truncate(fault.atUs - 1)
    catchUp()
    return plan
  }
  catchUp()
  return Object.assign(page, { player, catchUp, forkWithout })
}

function hashesAt(createWorld, seed, { deeds, without }, timesUs) {
  const world = createWorld({ seed, script: deeds, without, record() {} })
  return timesUs.map(us => {
    world.run(us)
    return world.hash
  })
}

function checkHashes(t, createWorld, seed, plans, forkUs) {
  const [original, fork] = plans.map(plan => hashesAt(createWorld, seed, plan, [forkUs - 1, forkUs + second]))
  t.equal(fork[0], original[0], 'the hashes agree up to the fork')
  t.not(fork[1], original[1], 'they differ after it')
}

const contentOf = (history, us = history.untilUs) => ({
  messages: history.messages.filter(({ atUs }) => atUs <= us),
  events: history.eventsBetween(0, us),
  objects: history.objectsAt(us)
})
const actionTextsOf = ({ history }) => history.events.filter(({ what }) => what === 'deed').map(({ text }) => text)

const apply = { atUs: second, deed: { action: 'apply', text: webManifest } }
const [firstCut, ...laterDeeds] = readLink(
  'deeds=2000:cut:worker-1,2500:cut:worker-2,3000:heal:cut-1,3500:heal:cut-2'
).deeds
const run = {
  seed: 7,
  // The pods are created during the first cut, so that it holds up messages with any seed.
  deeds: [firstCut, { ...apply, atUs: 2_100_000 }, ...laterDeeds],
  at: { atUs: 4 * second }
}

t.test('a fork is the run that never had the fault, and later faults are still healed', async t => {
  const page = play(createCluster, run)
  const original = page.history.copy()
  const before = contentOf(original)
  const plan = page.forkWithout(page.faults[0])
  checkHashes(t, createCluster, 7, [run, plan], 2 * second)
  const fresh = play(createCluster, { ...run, ...plan })
  t.equal(page.player.hash, fresh.player.hash)
  t.strictSame(contentOf(page.history), contentOf(fresh.history))
  t.match(actionTextsOf(page).join('\n'), /^You apply objects\n.*worker-2.*\nYou end `cut worker-2.*$/)
  t.strictSame(page.player.faults.faults, [])
  t.strictSame(contentOf(original), before, 'the copy of the original has not changed')
})

t.test('the copy of an original continues without missing or repeating records', async t => {
  const { history } = play(createCluster, { ...run, at: { atUs: 2_700_000 } })
  history.truncate(2_700_000)
  const copy = history.copy()
  const rest = play(createCluster, { ...run, reportedUntilUs: 2_700_000 }).history
  copy.add([...rest.messages, ...rest.events])
  const whole = play(createCluster, run).history
  t.strictSame([copy.messages, copy.events], [whole.messages, whole.events])
})

t.test('two actions at one moment are replayed as they were performed', async t => {
  const page = play(createCluster, { seed: 7, deeds: [], at: { atUs: second } })
  page.player.perform(1, apply.deed)
  page.player.perform(2, { action: 'kill', targets: ['control-0/apiserver'] })
  page.player.playUntil(2 * second)
  page.player.skip(100)
  t.strictSame([page.player.hash], hashesAt(createCluster, 7, page, [2 * second]))
})

t.test('a later action that a fork rejects is left out, and the status says so', async t => {
  const { deeds } = readLink('deeds=2000:cut:worker-3,2500:pause:pod/app%3Dweb,3000:resume:pod/app%3Dweb')
  const page = play(createCluster, { ...run, deeds: [apply, ...deeds] })
  page.forkWithout(page.faults[1])
  t.match(page.statuses.at(-1), /no fault is active on pod\/app=web/)
  t.equal(page.deeds.length, 2)
})

const opening = { seed: 1, deeds: [], at: { atUs: 0 }, awaitsReport: true }

for (const name of ['dead-webhook', 'flapping-link'])
  t.test(`the incident ${name} has the hash of \`chaos run --sim\`, and forks at its own fault`, async t => {
    const createWorld = incidentFactory(name)
    const page = play(createWorld, opening)
    const { hash, result } = await runInSimulator(experimentOf(name), { seed: 1 })
    t.hasStrict(page.experiment.report, { hash, result })
    const [fault] = page.faults
    const plan = page.forkWithout(fault)
    checkHashes(t, createWorld, 1, [opening, plan], fault.atUs)
    t.strictSame(actionTextsOf(page), [])
  })

t.test('an incident opens on its symptom, which lasts after an action until the user repairs it', async t => {
  const page = play(incidentFactory('dead-webhook'), opening)
  const seriousAt = us => problemsAt(page.history, us).flatMap(({ level, text }) => (level === 'bad' ? [text] : []))
  const symptom = 'controller-manager has no leader'
  const openingUs = findOpeningUs(page)
  t.ok(seriousAt(openingUs).includes(symptom))
  t.strictSame(seriousAt(25_000), [], 'the first election is no serious problem')
  const actAndWait = (id, action) => {
    page.player.perform(id, action)
    page.player.playUntil(page.player.nowUs + 30 * second)
    page.player.skip(1_000)
    return seriousAt(page.player.nowUs)
  }
  page.player.rewindTo(openingUs)
  page.history.truncate(openingUs)
  page.catchUp()
  t.ok(actAndWait(1, { action: 'kill', targets: ['worker-2/kube-proxy'] }).includes(symptom))
  t.notOk(actAndWait(2, { action: 'remove', key: 'validatingwebhookconfigurations/policy' }).includes(symptom))
})

t.test('a link cannot leave out a step that is not a fault', async t => {
  t.throws(() => play(incidentFactory('dead-webhook'), { ...opening, without: [1] }), /step 1 of .* is not a fault/)
})
