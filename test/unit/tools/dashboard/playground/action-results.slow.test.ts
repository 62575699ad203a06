// Tests what the playground knows about actions and faults: late results, pending requests, and a fault's targets.

import t from 'tap'
import { catalogue, FaultError } from '../../../../../lib/faults/index.js'
import { runSteps } from '../../../../../lib/faults/sim/virtual-time-generator-runner.js'
import { ClusterHistory } from '../../../../../lib/observability/history/cluster/index.js'
import { toExperimentFile } from '../../../../../lib/tools/dashboard/experiment-file/index.js'
import { Playground, PlaygroundPlayer } from '../../../../../lib/tools/dashboard/playground/index.js'
import { activeFaultsAt, affectsTarget, suggestTargets } from '../../../../../lib/tools/dashboard/views/index.js'
import { playgroundActors, webManifest } from './fixture-cluster.js'

const second = 1_000_000
const web = 'deployments/default/web'
const history = new ClusterHistory()
const page = { deeds: [], pendingIndexes: [], results: [] }
let world: any
const deeds: any[] = [{ atUs: second, deed: { action: 'apply', text: webManifest } }]
const player = new PlaygroundPlayer(
  options => {
    world = new Playground({ ...options, cast: playgroundActors })
    return world
  },
  { seed: 7, deeds, at: { atUs: second } },
  {
    onBatch(records, nowUs) {
      history.add(records)
      history.advanceTo(nowUs)
      player.acknowledgeBatch()
    },
    onActions: deeds => Object.assign(page, { deeds }),
    onOutline: outline => Object.assign(page, outline),
    onActionResult: (_id, result) => page.results.push(result),
    onStatus() {},
    onSpeedChange() {}
  }
)

/** Lets this much time pass, and leaves the run paused. */
function pass(us: number): void {
  const untilUs = player.nowUs + us
  player.playUntil(untilUs)
  do player.skip(1)
  while (player.nowUs < untilUs)
}

let lastId = 0

function perform(action: any, us = 0): any[] {
  player.perform(++lastId, action)
  pass(us)
  return page.results.splice(0)
}

pass(5 * second)

t.test('an action in a paused run gets its real result when time passes', async t => {
  t.hasStrict(perform({ action: 'apply', text: 'a: [1' }), [{ isProvisional: true }])
  pass(second)
  t.match(page.results.splice(0), [{ ok: false, text: /line 1: did not find expected/ }])
  const [provisional, final] = perform({ action: 'scale', key: web, replicas: -1 }, second)
  t.hasStrict(provisional, { isProvisional: true })
  t.match(final, { ok: false, text: /greater than or equal to 0/ })
})

t.test('every suggested target is one that its fault accepts', async t => {
  for (const kind of catalogue.filter(({ endsFaults }) => endsFaults !== true)) {
    const targets = suggestTargets(history, kind)
    const rejections = []
    let count = 0
    for (const target of targets) {
      const targets = [target, ...(kind.extraArgument?.choices.slice(0, 1) ?? [])]
      const fault = { action: kind.name, targets, ...kind.random?.options?.[0] }
      runSteps(world.cluster.injector.resolve(fault), outcome => {
        count++
        if (outcome instanceof FaultError) rejections.push(`${target}: ${outcome.message}`)
      })
    }
    while (count < targets.length) pass(second / 10)
    // This cluster has no zones, and its pods have no probes.
    t.equal(targets.length > 0, !['terminate', 'fail-probe'].includes(kind.name), `${kind.name} has suggestions`)
    t.strictSame(rejections, [], kind.name)
  }
})

t.test('a fault with a selector also affects later pods, unless it has picked some', async t => {
  const countPods = () => activeFaultsAt(history, history.untilUs).map(({ action, pods }) => [action, pods.length])
  perform({ action: 'partition', targets: ['pod/app=web'] }, second)
  perform({ action: 'fail-pull', targets: ['pod/app=web'] }, second)
  perform({ action: 'pause', targets: ['pod/app=web'], pick: 1 }, second)
  perform({ action: 'scale', key: web, replicas: 5 }, second)
  t.strictSame(countPods(), [
    ['partition', 5],
    ['fail-pull', 5],
    ['pause', 1]
  ])
  perform({ action: 'heal', targets: [], all: true }, second)
  perform({ action: 'cut', targets: ['worker-1', 'worker-2'] }, second)
  const faults = activeFaultsAt(history, history.untilUs)
  const affected = ['worker-1', 'worker-2', 'worker-3'].filter(name => faults.some(fault => affectsTarget(fault, name)))
  t.strictSame(affected, ['worker-1', 'worker-2'])
})

t.test('a heal without a target does not claim to heal everything', async t => {
  perform({ action: 'heal', targets: [] }, second)
  t.match(
    history.events.findLast(({ what }) => what === 'deed'),
    { text: /all faults except those that keep/ }
  )
})

t.test('a saved run calls a request pending until it has a result', async t => {
  const omissionsOf = (action: RegExp) =>
    toExperimentFile({ seed: 7, ...page }, history).omissions.filter(text => action.test(text))
  perform({ action: 'pause', targets: ['apiserver'] }, second)
  perform({ action: 'scale', key: web, replicas: 2 })
  perform({ action: 'heal', targets: [], all: true })
  t.match(omissionsOf(/to 2/), [/because it is still pending/])
  t.match(omissionsOf(/to -1/), [/because it was rejected/])
  pass(2 * second)
  t.strictSame(omissionsOf(/to 2/), [])
})
