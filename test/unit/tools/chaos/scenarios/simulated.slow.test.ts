// Runs the standard scenarios in the simulator, on applications that need more than their own manifests.

import t from 'tap'
import { testdir } from '../../../../support/testdir.js'
import { deployment, listOf, service } from './manifests.js'
import { simulate } from './simulate.js'

const idsOf = ({ findings }) => findings.map(({ id }) => id).sort()
const evidenceOf = ({ findings }) => findings.map(({ id, evidence }) => `${id}: ${evidence}`).join('\n')
const key = name => [{ name: 'KEY', valueFrom: { secretKeyRef: { name, key: 'word' } } }]

t.test('what lives elsewhere is supplied, or else every reason is named', async t => {
  const text = listOf(
    deployment('account', { pod: { serviceAccountName: 'cloud', priorityClassName: 'high' } }),
    deployment('env', { container: { env: key('login') } }),
    deployment('files', {
      pod: { volumes: [{ name: 'v', configMap: { name: 'settings' } }] },
      container: { volumeMounts: [{ name: 'v', mountPath: '/v' }] }
    }),
    deployment('pool', {
      pod: { nodeSelector: { pool: 'big' } },
      container: { resources: { limits: { cpu: 40, 'example.com/gpu': 1 } } }
    }),
    deployment('disk', { pod: { volumes: [{ name: 'v', persistentVolumeClaim: { claimName: 'shared' } }] } })
  )
  const supplied = await simulate(testdir(t), text, ['pod-dies'])
  t.strictSame([supplied.result, supplied.errors], ['passed', []])
  t.match(supplied.assumptions.join(' '), /cpu=80.*pool=big.*serviceaccount\/cloud/)
  const report = await simulate(testdir(t), text, ['pod-dies'], { hasPlaceholders: false })
  for (const reason of [/account: .*cloud/, /env: .*login/, /files: .*settings/, /pool: .*selector/, /disk: .*shared/])
    t.match(evidenceOf(report), reason)
})

t.test('a simulated kubelet rejects what a real one rejects without running the image', async t => {
  const text = listOf(
    { apiVersion: 'v1', kind: 'Secret', metadata: { name: 'login' }, stringData: { other: 'value' } },
    deployment('key', { container: { env: key('login') } }),
    deployment('root', { pod: { securityContext: { runAsNonRoot: true, runAsUser: 0 } } }),
    deployment('port', { container: { readinessProbe: { httpGet: { port: 'http' } } } })
  )
  const report = await simulate(testdir(t), text, [])
  for (const reason of [/key: .*find key word/, /root: .*non-root/, /port: .*parsing "http"/])
    t.match(evidenceOf(report), reason)
  t.strictSame([report.result, report.errors], ['failed', []])
})

t.test(
  'a lost node costs a single replica almost six minutes, and a StatefulSet without a Service never returns',
  async t => {
    const text = listOf(deployment('web'), service('web'), deployment('worker', { kind: 'StatefulSet' }))
    const report = await simulate(testdir(t), text, ['node-lost'])
    t.strictSame(idsOf(report), ['never-recovers:statefulset/worker', 'one-replica:deployment/web'])
    t.match(report.findings.find(({ object }) => object === 'deployment/web').patch, {
      isOffered: true,
      result: /falls from (5m[45]\ds|6m) to none/
    })
    const { lostPod } = report.findings.find(({ object }) => object === 'deployment/web')
    t.match(lostPod.pod, /^default\/web-/)
    t.match(
      lostPod.steps.join(' '),
      /^You \w+.* worker-.*taint-eviction-controller deleted the pod/,
      'the finding has the chain of its lost pod'
    )
  }
)

t.test('an upgrade needs a budget, and one seed always gives the same report', async t => {
  const [folder, text] = [testdir(t), listOf(deployment('web', { replicas: 2 }), service('web'))]
  const run = () => simulate(folder, text, ['upgrade'], { listenAfterMs: 20_000, triesPatches: false })
  const report = await run()
  t.strictSame(idsOf(report), ['no-budget:deployment/web'])
  t.equal(JSON.stringify(await run()), JSON.stringify(report))
})

t.test('a patch that keeps the application from starting is not offered', async t => {
  const quota = { apiVersion: 'v1', kind: 'ResourceQuota', metadata: { name: 'pods' }, spec: { hard: { pods: 1 } } }
  const report = await simulate(testdir(t), listOf(quota, deployment('web'), service('web')), ['pod-dies'])
  t.match(report.findings, [{ patch: { isOffered: false, result: /did not start/ } }])
  t.equal(report.patches, undefined)
})

t.test('a drain never ends if its pods tolerate the cordon and return', async t => {
  const pod = {
    tolerations: [{ operator: 'Exists' }],
    nodeSelector: { 'kubernetes.io/hostname': 'worker-3' },
    terminationGracePeriodSeconds: 30
  }
  const text = listOf(deployment('web', { pod, container: { lifecycle: { preStop: { sleep: { seconds: 10 } } } } }))
  t.strictSame(idsOf(await simulate(testdir(t), text, ['drain'])), ['drain-stuck:deployment/web'])
})

t.test("an unrelated workload changes no other workload's findings", async t => {
  const hasty = { container: { lifecycle: undefined } }
  const own = [
    ...['ab', 'b'].map(name => deployment(name, { kind: 'StatefulSet' })),
    deployment('db', { kind: 'StatefulSet' }),
    deployment('web', { replicas: 2, ...hasty }),
    service('db'),
    service('web')
  ]
  // It comes first, needs more nodes, starts at once and stops slowly.
  const container = {
    ports: [{ containerPort: 80, hostPort: 80 }],
    livenessProbe: { tcpSocket: { port: 80 }, periodSeconds: 1, failureThreshold: 2 },
    lifecycle: { preStop: { sleep: { seconds: 10 } } }
  }
  const report = await simulate(
    testdir(t),
    listOf(deployment('aa', { replicas: 4, container }), ...own),
    ['upgrade', 'node-lost'],
    {
      triesPatches: false
    }
  )
  t.strictSame(idsOf(report), [
    'never-recovers:statefulset/ab',
    'never-recovers:statefulset/b',
    'no-budget:deployment/web',
    'one-replica:statefulset/db',
    'traffic-after-stopping:deployment/web'
  ])
  t.match(report.findings.find(({ object }) => object === 'statefulset/db').evidence[1], /never recovered/)
})
