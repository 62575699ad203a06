// Tests the experiment that the playground saves: the step for each action, and that running it tells the same story.

import t from 'tap'
import { runInSimulator } from '../../../../../lib/hosts/simulator/node/run-chaos-experiment.js'
import { readYaml } from '../../../../../lib/kubernetes/yaml/index.js'
import { ClusterHistory } from '../../../../../lib/observability/history/cluster/index.js'
import { describeChange, type History, isWrite } from '../../../../../lib/observability/history/why/index.js'
import { readSubmittedExperiment } from '../../../../../lib/tools/chaos/experiment/index.js'
import { readAction } from '../../../../../lib/tools/dashboard/actions/index.js'
import { toExperimentFile } from '../../../../../lib/tools/dashboard/experiment-file/index.js'
import { formatBlock } from '../../../../../lib/tools/dashboard/experiment-file/yaml-layout.js'
import { Playground } from '../../../../../lib/tools/dashboard/playground/index.js'
import { playgroundActors, webManifest } from './fixture-cluster.js'

const second = 1_000_000
const web = 'deployments/default/web'

/** Applies `web`, and then performs an action after each pause. A function gets the name of a pod. */
function play(actions, pauseS = 2) {
  const history = new ClusterHistory()
  const playground = new Playground({ cast: playgroundActors, seed: 7, record: record => history.add([record]) })
  for (const action of [{ action: 'apply', text: webManifest }, ...actions]) {
    playground.run(playground.nowUs + pauseS * second)
    const pod = history.objectsAt(playground.nowUs, 'pods/').find(({ metadata }) => !metadata.deletionTimestamp)
    playground.perform(readAction(typeof action === 'function' ? action(pod?.metadata.name) : action) as never)
  }
  playground.run(playground.nowUs + pauseS * second)
  history.advanceTo(playground.nowUs)
  return { history, ...toExperimentFile({ seed: 7, deeds: playground.performedActions }, history) }
}

const parse = (text): any => readYaml(text).value
const fault = (action, target, options = {}) => ({ action, targets: [target], ...options })
const configMap = name => ({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name } })

const containers = [
  { name: 'other', image: 'nginx' },
  { $patch: 'delete', name: 'web' }
]
const podSpec = { '$setElementOrder/containers': [{ name: 'other' }], containers, dnsPolicy: null }
const labelling = { metadata: { labels: { edited: 'yes' } } }
const renaming = { spec: { template: { spec: podSpec } } }

const cases = {
  'a fault keeps its options, and a heal is a step': [
    [fault('lose', 'worker-1', { share: 0.5, forMs: 90_000 }), { action: 'heal', all: true }],
    [
      { name: 'lose-worker-1', fault: fault('lose', 'worker-1', { share: '50%', for: '90s' }) },
      { name: 'heal-all', fault: { action: 'heal', all: true } }
    ]
  ],
  'repeated actions get distinct names': [
    [fault('kill', 'worker-1'), fault('kill', 'worker-1')],
    ['kill-worker-1', 'kill-worker-1-again'].map(name => ({ name, fault: fault('kill', 'worker-1') }))
  ],
  'a heal by ID becomes the length of its fault': [
    [fault('partition', 'worker-1'), fault('heal', 'partition-1')],
    [{ name: 'partition-worker-1', fault: fault('partition', 'worker-1', { for: '2s' }) }]
  ],
  'members of the store are named by their roles': [
    [
      fault('kill', 'control-2/store'),
      fault('kill', 'control-0/store', { stayDown: true }),
      fault('resume', 'control-0/store')
    ],
    [
      { name: 'kill-store-follower', fault: fault('kill', 'store:follower') },
      { name: 'kill-store-leader', fault: fault('kill', 'store:leader', { for: '2s' }) }
    ]
  ],
  'a member keeps its name if a control machine is hit too': [
    [fault('kill', 'control-0/store'), fault('pause', 'control-1')],
    [
      { name: 'kill-control-0-store', fault: fault('kill', 'control-0/store') },
      { name: 'pause-control-1', fault: fault('pause', 'control-1') }
    ]
  ],
  'members keep their names if no role describes one of them': [
    [
      fault('kill', 'control-1/store', { stayDown: true }),
      fault('kill', 'control-0/store', { stayDown: true }),
      fault('kill', 'control-2/store')
    ],
    [
      { name: 'kill-control-1-store', fault: fault('kill', 'control-1/store', { stayDown: true }) },
      { name: 'kill-control-0-store', fault: fault('kill', 'control-0/store', { stayDown: true }) },
      { name: 'kill-control-2-store', fault: fault('kill', 'control-2/store') }
    ]
  ],
  'a generated name becomes a pattern': [
    [pod => fault('kill', `pod/default/${pod}`), pod => ({ action: 'remove', key: `pods/default/${pod}` })],
    [
      { name: 'kill-pod-web-HASH', fault: fault('kill', 'pod/web-HASH-*', { pick: 1 }) },
      { name: 'delete-web-HASH', delete: 'pod/web-HASH-*', within: '1m' }
    ]
  ],
  'an object keeps its namespace': [
    [
      { action: 'scale', key: web, replicas: 0 },
      { action: 'remove', key: 'serviceaccounts/kube-public/default' },
      { action: 'remove', key: 'minions/worker-3' }
    ],
    [
      { name: 'scale-web', patch: 'deployment/web', with: { spec: { replicas: 0 } } },
      { name: 'delete-default', delete: 'serviceaccount/default', namespace: 'kube-public' },
      { name: 'delete-worker-3', delete: 'node/worker-3' }
    ]
  ],
  'an edit becomes a patch': [
    [
      pod => ({ action: 'edit', key: `pods/default/${pod}`, patch: labelling }),
      { action: 'edit', key: web, patch: renaming }
    ],
    [
      { name: 'edit-web-HASH', patch: 'pod/web-HASH-*', with: labelling },
      { name: 'edit-web', patch: 'deployment/web', with: renaming }
    ]
  ],
  'an edit of a Secret is left out': [
    [
      { action: 'apply', text: JSON.stringify({ ...configMap('s'), kind: 'Secret' }) },
      { action: 'edit', key: 'secrets/default/s', patch: { data: { a: 'b25l' } } }
    ],
    [],
    [/holds no Secret/, /^"You edit Secret s" at 6\.0 s is left out, because a saved file holds no Secret/]
  ],
  'an action on Raft is reported': [
    [fault('timeout', 'control-1')],
    [],
    [/^"You make control-1\/store time out" at 4\.0 s is left out, because only the playground can/]
  ],
  'a Secret is left out': [
    [
      {
        action: 'apply',
        text: JSON.stringify({
          apiVersion: 'v1',
          kind: 'List',
          items: [configMap('a'), { apiVersion: 'v1', kind: 'Secret', metadata: { name: 's' }, stringData: { a: 'b' } }]
        })
      }
    ],
    [{ name: 'apply-a', apply: [configMap('a')] }],
    [/Secret s is left out, because a saved file holds no Secret/]
  ],
  'rejected objects are reported': [
    [
      { action: 'apply', text: 'kind: [' },
      {
        action: 'apply',
        text: JSON.stringify({ apiVersion: 'v1', kind: 'List', items: [configMap('a'), configMap('B!')] })
      }
    ],
    [{ name: 'apply-a', apply: [configMap('a')] }],
    [/^"You apply objects" at 4\.0 s is left out, because it was rejected/, /at 6\.0 s, ConfigMap B! is left out/]
  ]
}

for (const [title, [actions, steps, omissions = []]] of Object.entries<any>(cases))
  t.test(title, async t => {
    const file = play(actions)
    const written = parse(file.text.replace(/(?<=web-)\w{9,10}\b/g, 'HASH')).steps.filter(step => !step.wait)
    t.strictSame(written.slice(1), steps)
    t.equal(file.omissions.length, omissions.length)
    t.match(file.omissions, omissions)
    for (const sentence of file.omissions) t.match(file.text.replace(/\n *# /g, ' '), sentence)
    const report = await runInSimulator(readSubmittedExperiment({ text: file.text }), { seed: 1 })
    t.strictSame([report.errors, report.checks.filter(({ result }) => result !== 'passed')], [[], []], 'it runs')
  })

t.test('any data reads back as it was', async t => {
  const texts = [
    '',
    'yes',
    'no',
    '1',
    '1e3',
    '0x10',
    '1:30',
    'null',
    'a: b',
    'a, b',
    '*a',
    'a #b',
    'a\nb\n',
    '\u0085',
    '<<',
    '2024-01-01'
  ]
  const data = {
    texts,
    keys: Object.fromEntries(texts.map(text => [text, [{}, [], null, true, 1.5]])),
    deep: [[texts]]
  }
  t.strictSame(JSON.parse(JSON.stringify(parse(formatBlock(data).join('\n')))), data)
})

/** Lists when each fault began, and what happened to nodes and Deployments and to how many pods. */
function storyOf(history: History) {
  const [start] = history.changesOf('Deployment.apps/default/web')
  const secondOf = ({ clusterMs }) => Math.round((clusterMs - (start?.clusterMs ?? 0)) / 1000)
  const noticed = { Node: ['Ready'], Deployment: ['replicas', 'template'], Pod: ['created', 'terminating'] }
  const changes = [...history.objects()].flatMap(object => {
    const aspects = noticed[object.split(/[./]/)[0] as string] ?? []
    return history
      .changesOf(object)
      .filter(change => isWrite(change) && secondOf(change) > 0)
      .filter(({ entry }: any) => entry.changes.some(aspect => aspects.includes(aspect)))
      .map(change => describeChange(history, change, '').replace(/(?<=pod web-\w+)-\w+|, because.*/g, ''))
  })
  const faults = history.faults.started.map(record => `${secondOf(record)} s: ${record.entry.action}`)
  return { faults, changes: changes.sort(), elections: history.changesOf('store').length }
}

t.test('the saved file tells the same story, also with other seeds', async t => {
  const { history, text, omissions } = play(
    [
      { action: 'scale', key: web, replicas: 6 },
      { action: 'restart', key: web },
      pod => ({ action: 'remove', key: `pods/default/${pod}` }),
      fault('kill', 'control-0/store'),
      fault('kill', 'worker-1', { stayDown: true, power: true }),
      fault('partition', 'worker-2'),
      fault('resume', 'worker-1'),
      { action: 'heal', all: true }
    ],
    35
  )
  t.strictSame(omissions, [])
  const expected = storyOf(history.causes.at())
  t.match(expected.changes.join('\n'), /marked worker-1 unreachable.*marked worker-2 unreachable/s)
  for (const seed of [7, 8]) {
    const replayed = new ClusterHistory()
    const record = entry => entry.what === 'history' && replayed.add([entry])
    const report = await runInSimulator(readSubmittedExperiment({ text }), { seed, record })
    t.strictSame(report.errors, [])
    t.strictSame(storyOf(replayed.causes.at()), expected, `seed ${seed}`)
  }
})
