// Runs a playground link, and returns what the dashboard would show as lines of text. They cover the story, messages,
// object changes, scheduling decisions and the fan-out of a write.

import { supervisorOf } from '../../actors/supervisor.js'
import { runSeed as runCluster } from '../../lib/hosts/simulator/node/cluster-seed.js'
import { runSeed as runStore } from '../../lib/hosts/simulator/node/store-seed.js'
import { buildTopology, defaultClusterConfig, networkedEnvironment } from '../../lib/kubernetes/topology/index.js'
import { ClusterHistory } from '../../lib/observability/history/cluster/index.js'
import { storyOf } from '../../lib/observability/history/story/index.js'
import {
  Playground,
  playgroundClusterConfig,
  readLink,
  SystemPlayground
} from '../../lib/tools/dashboard/playground/index.js'
import {
  changeHistoryOf,
  explainScheduling,
  findAdjacentStep,
  formatMoment,
  Watches
} from '../../lib/tools/dashboard/views/index.js'
import { describeMessage } from '../../lib/tools/dashboard/views/messages/message-descriptions.js'
import { workloads } from '../../lib/tools/sim-command/workloads/index.js'
import { loadSystem } from '../../lib/tools/user-actors/index.js'
import { compile, importCompiled } from '../../lib/tools/user-actors/node/index.js'
import { playgroundActors } from '../unit/tools/dashboard/playground/fixture-cluster.js'

const stepUs = 1_000_000
// The Raft view opens before the events of interest, and the reader steps forward from there.
const raftLookaheadUs = 2_500_000

/**
 * Throws if the link is invalid or one of its actions is rejected. `file` names a user's actors to run instead of a
 * cluster.
 */
export async function playgroundOutput(text, file) {
  const link = readLink(text)
  if (typeof link === 'string') throw new Error(link)
  if ('sim' in link) return linesOfSim(link.sim)
  const history = new ClusterHistory()
  const rejections = []
  const options = {
    seed: link.seed,
    script: link.deeds,
    record: record => history.add([record]),
    onRejected: (_what, reason) => rejections.push(reason)
  }
  const system = file && loadSystem(await importCompiled(compile(file)))
  const playground = system
    ? new SystemPlayground({ ...options, system, supervisorOf, steps: link.steps })
    : new Playground({ ...options, cast: actorsWith(link.replicas) })
  while (link.at !== undefined && !playground.runToCue(link.at, playground.nowUs + stepUs));
  const openedUs = playground.nowUs
  if (link.view === 'raft') playground.run(openedUs + raftLookaheadUs)
  if (rejections.length > 0) throw new Error(rejections.join(' '))
  const { nowUs } = playground
  const lines = [...sentencesIn(history), ...messagesIn(history, nowUs), ...objectsIn(history, nowUs)]
  if (link.view === 'raft') lines.push(...stepsAfter(history, openedUs))
  if (link.view === 'watches') lines.push(...fanOutAt(history, openedUs))
  return lines.sort((a, b) => a.atUs - b.atUs).map(({ atUs, text }) => `${formatMoment(atUs)}  ${text}`)
}

function actorsWith(replicas) {
  const config = { ...defaultClusterConfig, ...playgroundClusterConfig, ...replicas }
  return { ...playgroundActors, machines: buildTopology(config, networkedEnvironment).machines }
}

/** Returns the text of the picture that the Watches view opens with. */
function fanOutAt(history, atUs) {
  const watches = new Watches(history)
  const write = watches.interestingAt(atUs)
  const { summary, rows } = watches.layoutOf(write).at(atUs)
  const texts = [watches.writes.describe(write), summary, ...rows.map(({ label, text }) => `${label}  ${text}`)]
  return texts.map(text => ({ atUs, text }))
}

const sentencesIn = history =>
  storyOf(history).map(({ atUs, text, after }) => ({ atUs, text: after === '' ? text : `${text}, ${after}` }))

function* stepsAfter(history, us) {
  for (let step = findAdjacentStep(history, us, 1); step !== undefined; step = findAdjacentStep(history, step.atUs, 1))
    yield step
}

/** Lists each message twice, as a description and in its raw form. */
const messagesIn = (history, untilUs) =>
  history.messagesBetween(0, untilUs).flatMap(message =>
    [describeMessage(message), message.text].map(text => ({
      atUs: message.sentUs,
      text: `${message.from} → ${message.to}  ${message.isLost ? '(lost) ' : ''}${text}`
    }))
  )

function objectsIn(history, untilUs) {
  const lines = []
  for (const { key, object } of history.objectRecordsAt(untilUs)) {
    const versions = history.objectVersions(key)
    const { kind, metadata } = object ?? versions.findLast(version => version.object !== null).object
    if (kind === 'Event' || kind === 'Lease') continue
    for (const { atUs, what, differences } of changeHistoryOf(history, key, untilUs)) {
      if (what !== 'changed') lines.push({ atUs, text: `${kind} ${metadata.name} is ${what}` })
      for (const { path, before, after } of differences)
        lines.push({
          atUs,
          text: `${kind} ${metadata.name}: ${path} ${before === '' ? '' : `${before} → `}${after === '' ? 'removed' : after}`
        })
    }
    const scheduling = kind === 'Pod' ? explainScheduling(history, key, untilUs) : undefined
    for (const text of scheduling === undefined ? [] : [...scheduling.sentences, ...formatScores(scheduling)])
      lines.push({ atUs: scheduling.boundUs ?? untilUs, text: `${metadata.name}: ${text}` })
  }
  return lines
}

const formatScores = ({ candidates, rows }) =>
  rows
    .filter(({ isDecisive }) => isDecisive)
    .map(
      ({ name, cells }) =>
        `${name} gives ${cells.map(({ points }, at) => `${candidates[at].name} ${points ?? 'none'}`).join(', ')}`
    )

/** For a `kabuki sim` link, returns only the final result. */
function linesOfSim({ workload, seed, options }) {
  const run = workloads[workload].scope === 'store' ? runStore : runCluster
  const { violations, traceHash } = run(seed, { workload, options })
  return [...violations.map(({ guarantee }) => guarantee), `trace ${traceHash}`]
}
