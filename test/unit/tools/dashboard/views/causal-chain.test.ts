// Tests tracing a message's causes and effects in a complete simulated cluster.

import t from 'tap'
import { ClusterHistory } from '../../../../../lib/observability/history/cluster/index.js'
import { Playground } from '../../../../../lib/tools/dashboard/playground/index.js'
import {
  causalChainOf,
  describeMessage,
  findCampaigns,
  findCreatingRequest,
  summarizeChain
} from '../../../../../lib/tools/dashboard/views/index.js'
import { inferMembersAt } from '../../../../../lib/tools/dashboard/views/raft/inferred-members.js'
import { playgroundActors, webManifest } from '../playground/fixture-cluster.js'

const second = 1_000_000

const leadersIn = history =>
  history.events
    .filter(({ event }) => event === 'became leader')
    .map(({ address, fields }) => ({ term: fields.term, leader: address }))

function runScenario(seed) {
  const history = new ClusterHistory()
  const playground = new Playground({ cast: playgroundActors, seed, record: record => history.add([record]) })
  playground.run(2 * second)
  playground.perform({ action: 'apply', text: webManifest })
  playground.run(4 * second)
  const { leader } = leadersIn(history).at(-1)
  playground.perform({ action: 'kill', targets: [leader.split('/')[0]], power: true, stayDown: true })
  playground.run(6 * second)
  return { history, leader }
}
/**
 * Returns the first run without a split vote, or else the run of seed 16. The tests below assume an election that is
 * decided in one term.
 */
function findRunWithoutSplitVote(seed = 7) {
  const run = runScenario(seed)
  return leadersIn(run.history).at(-1).term === 2 || seed === 16 ? run : findRunWithoutSplitVote(seed + 1)
}
const { history, leader } = findRunWithoutSplitVote()
const textsOf = chain => summarizeChain(history, chain).steps.map(({ actor, text }) => `${actor} ${text}`)

t.test('the causal chain of creating a Deployment leads to the start of its containers', async t => {
  const createRequest = findCreatingRequest(history, 'deployments/default/web')
  t.hasStrict(createRequest, { from: 'root/you', type: 'request' })
  const chain = causalChainOf(history, createRequest.id)
  t.ok(chain.isComplete)
  const texts = textsOf(chain)
  const expected = [
    /^you create deployments\/default\/web$/,
    /^deployment-controller creates replicasets\/default\/web-/,
    /^replicaset-controller creates 4 pods/,
    /^scheduler binds 4 pods/,
    /kubelet patches the status of .*pods.*: running and ready/
  ]
  const positions = expected.map(step => texts.findIndex(text => step.test(text)))
  t.notOk(positions.includes(-1), `the chain has all expected steps: ${texts.join('\n')}`)
  t.strictSame(
    positions,
    positions.toSorted((a, b) => a - b),
    'the steps are in causal order'
  )
  const pods = history.objectsAt(history.untilUs, 'pods/')
  const started = chain.messages.filter(({ text }) => /^PATCH .*pods\/web-.*status/.test(text))
  for (const { metadata } of pods)
    t.ok(
      started.some(({ text }) => text.includes(metadata.name)),
      `the chain includes the start of ${metadata.name}`
    )
})

t.test('the start of a container is traced back to the request that created its Deployment', async t => {
  const last = history.messages.findLast(({ text }) => /^PATCH .*pods\/web-.*status/.test(text))
  const pod = /pods\/([^/]+)/.exec(last.text)[1]
  const texts = textsOf(causalChainOf(history, last.id))
  t.match(texts[0], /^you create deployments\/default\/web/)
  t.ok(
    texts.some(text => text.startsWith(`scheduler binds pods/default/${pod} to worker-`)),
    texts.join('\n')
  )
})

t.test('the chain of a watch event includes the watchers that received it', async t => {
  const isPodWatchEvent = ({ kind, from, text }) =>
    kind === 'items' && from.endsWith('/store') && text.includes('put /registry/pods/')
  const expected = history.messages.find(isPodWatchEvent)
  const { messages } = causalChainOf(history, expected.id)
  const receiversFrom = sender =>
    messages.filter(({ kind, from }) => kind === 'items' && from === sender).map(({ to }) => to)
  t.hasStrict(new Set(receiversFrom(expected.to)), new Set(['control-0/scheduler', 'control-0/controller-manager']))
  t.ok(receiversFrom('control-0/controller-manager').includes('control-0/replicaset-controller'))
})

t.test('the chain of a heartbeat ends with its response', async t => {
  const heartbeat = history.messages.findLast(
    ({ text, from, atUs }) => /^heartbeat term 1/.test(text) && from === leader && atUs < 2.9 * second
  )
  const { messages } = causalChainOf(history, heartbeat.id)
  t.ok(messages.length <= 4, messages.map(message => `${message.from} ${describeMessage(message)}`).join('\n'))
  t.equal(causalChainOf(history, 999_999_999), undefined, 'an unknown message has no chain')
})

t.test('the election after the leader is killed has a pre-vote round and a vote round', async t => {
  const last = findCampaigns(history, 4 * second, 6 * second).find(({ outcome }) => outcome === 'elected')
  t.hasStrict(last, { term: 2, previousAttempts: 0 })
  t.not(last.candidate, leader)
  t.strictSame(
    last.rounds.map(({ kind }) => kind),
    ['preVote', 'vote']
  )
  for (const { ballots } of last.rounds)
    t.ok(ballots.some(({ verdict, respondedUs }) => verdict === 'yes' && respondedUs > 4 * second))
  t.hasStrict(leadersIn(history), [
    { term: 1, leader },
    { term: 2, leader: last.candidate }
  ])
})

t.test(
  'the dashboard infers that the leader has the longest log, and a member that is down keeps its last state',
  async t => {
    const members = inferMembersAt(history, 6 * second)
    t.equal(members.length, 3)
    const currentLeader = members.find(({ role, state }) => role === 'leader' && state === 'running')
    t.equal(currentLeader.term, 2)
    for (const { logIndex, commitIndex } of members) {
      t.ok(logIndex <= currentLeader.logIndex && commitIndex <= logIndex)
      t.ok(commitIndex > 0)
    }
    t.hasStrict(
      members.find(({ address }) => address === leader),
      { state: 'down', term: 1 }
    )
  }
)
