// Tests that a saved experiment passes and ends as the playground's run did, also if requests waited through outages.

import t from 'tap'
import { runInSimulator } from '../../../../../lib/hosts/simulator/node/run-chaos-experiment.js'
import { readYaml } from '../../../../../lib/kubernetes/yaml/index.js'
import { ClusterHistory } from '../../../../../lib/observability/history/cluster/index.js'
import { readSubmittedExperiment } from '../../../../../lib/tools/chaos/experiment/index.js'
import { toExperimentFile } from '../../../../../lib/tools/dashboard/experiment-file/index.js'
import { Playground, readLink } from '../../../../../lib/tools/dashboard/playground/index.js'
import { isLong } from '../../../../support/long.js'
import { playgroundActors, webManifest } from './fixture-cluster.js'
import { drawMoves, playMoves } from './random-actions.js'

const second = 1_000_000
const web = 'deployments/default/web'
/** Leases expire, restarts back off and a rollout finishes in this time. A few sequences need two minutes. */
const settleMs = isLong ? 180_000 : 90_000

/** Notes each value that the user's objects have had in the store, and the last state of pods and nodes. */
class Observer {
  readonly values = {}
  readonly faults = []
  readonly #objects = new Map()

  readonly observe = record => {
    const { what, key, object, entry } = record
    if (what === 'history' && entry.type === 'fault' && entry.phase === 'began' && entry.action !== 'heal')
      this.faults.push(entry.action)
    if (what !== 'object') return
    this.#objects.set(key, object)
    if (key !== web && !/^configmaps\/default\/[ab]$/.test(key)) return
    const value = JSON.stringify(object?.data ?? [object?.spec.replicas, object?.spec.template.metadata.annotations])
    this.values[key] ??= []
    if (this.values[key].at(-1) !== value) this.values[key].push(value)
  }

  countReady(prefix: string): number {
    const isReady = object => object?.status?.conditions?.some(each => each.type === 'Ready' && each.status === 'True')
    return [...this.#objects].filter(([key, object]) => key.startsWith(prefix) && isReady(object)).length
  }

  get outcome() {
    const { values, faults } = this
    return { values, faults, pods: this.countReady('pods/default/'), nodes: this.countReady('minions/') }
  }
}

/** Plays a run, saves it and runs the file. */
async function checkSavedRun(t, play, script = []) {
  const history = new ClusterHistory()
  const played = new Observer()
  const record = record => {
    history.add([record])
    played.observe(record)
  }
  const playground = new Playground({ cast: playgroundActors, seed: 7, script, record })
  play(playground)
  history.advanceTo(playground.nowUs)
  const { text, omissions } = toExperimentFile({ seed: 7, deeds: playground.performedActions }, history)
  const repeated = new Observer()
  const report = await runInSimulator(readSubmittedExperiment({ text }), { seed: 7, record: repeated.observe })
  const failures = [...report.errors, ...report.checks.filter(({ result }) => result === 'failed')]
  t.strictSame([report.result, failures], ['passed', []], 'the experiment passes', { text })
  t.strictSame(repeated.outcome, played.outcome, 'it ends as the run did', { text })
  return { steps: (readYaml(text).value as any).steps, omissions, values: played.values }
}

const checkLink = (t, actions: string) =>
  checkSavedRun(t, playground => playground.run(40 * second), [
    { atUs: second, deed: { action: 'apply', text: webManifest } },
    ...readLink(`deeds=${actions}`).deeds
  ])

t.test('a scaling waits for the heal of its API server', async t => {
  const { steps, omissions } = await checkLink(t, `3000:kill:control-0:power:down,4000:scale:${web}:2,7000:heal`)
  const [request, meanwhile] = steps.find(({ together }) => together).together
  t.hasStrict(request, { name: 'scale-web', within: '1m' })
  t.strictSame(meanwhile.steps.slice(0, 2), [
    { wait: '3s' },
    { name: 'heal-all', fault: { action: 'heal', all: true } }
  ])
  t.strictSame(omissions, [])
})

t.test('a scaling that the store commits after its request has failed is kept', async t => {
  const noQuorum = '3000:kill:control-1/store:down,3000:kill:control-2/store:down'
  const { values, omissions } = await checkLink(
    t,
    `${noQuorum},3010:scale:${web}:2,25000:resume:control-1/store,30000:heal`
  )
  t.strictSame([values[web].at(-1), omissions], ['[2,null]', []])
})

for (let seed = 1; seed <= (isLong ? 12 : 1); seed++)
  t.test(`random sequence ${seed} passes as an experiment, with the same end state`, async t => {
    // With short pauses, more requests meet an outage.
    const moves = drawMoves(seed, seed % 4 === 0 ? {} : { actions: 20, pauseMsMax: 8_000 })
    const heal = { type: 'act', action: { action: 'heal', targets: [], all: true } }
    await checkSavedRun(t, playground => playMoves(playground, [...moves, heal, { type: 'wait', forMs: settleMs }]))
  })
