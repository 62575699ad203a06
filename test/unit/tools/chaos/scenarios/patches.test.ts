// Tests which patches are proposed, which survive a trial, and that kustomize applies them as kabuki does.

import { execFileSync } from 'node:child_process'
import t from 'tap'
import { kubectlPath } from '../../../../../build/kubectl-helm-binaries.js'
import { readDocuments } from '../../../../../lib/kubernetes/yaml/index.js'
import {
  canAffect,
  formatComponent,
  judgeTrial,
  patchManifests,
  proposePatches,
  scenarios
} from '../../../../../lib/tools/chaos/scenarios/index.js'
import { testdir } from '../../../../support/testdir.js'
import { deployment, listOf, service } from './manifests.js'

const cause = (id, name = 'web', more = {}) => ({
  id,
  subject: `deployment/${name}`,
  isAvoidable: true,
  text: 'refused',
  ...more
})
const mounting = (source, mountPath) => ({
  pod: { volumes: [{ name: 'v', ...source }] },
  container: { volumeMounts: [{ name: 'v', mountPath }] }
})

t.test('a pod that may hold data, or must run alone, gets neither a second replica nor a rolling update', async t => {
  const count = (...objects) =>
    proposePatches([cause('one-replica'), cause('rollout-stops-all')], [...objects, service('web')]).length
  const risky = {
    claim: mounting({ persistentVolumeClaim: { claimName: 'c' } }, '/tmp'),
    hostPath: mounting({ hostPath: { path: '/d' } }, '/d'),
    emptyDir: mounting({ emptyDir: {} }, '/var/lib/app'),
    image: { container: { image: 'docker.io/library/postgres:16' } },
    port: { container: { ports: [{ containerPort: 3306 }] } },
    strategy: { strategy: { type: 'Recreate' } }
  }
  for (const [name, fields] of Object.entries(risky)) t.equal(count(deployment('web', fields)), 0, name)
  t.equal(
    count(deployment('web'), {
      kind: 'RoleBinding',
      metadata: {},
      subjects: [{ name: 'default' }],
      roleRef: { kind: 'ClusterRole', name: 'edit' }
    }),
    0
  )
  const headless = { ...service('web'), spec: { ...service('web').spec, clusterIP: 'None' } }
  t.strictSame(proposePatches([cause('one-replica')], [deployment('web'), headless]), [])
  for (const fields of [{}, mounting({ emptyDir: {} }, '/tmp'), mounting({ secret: {} }, '/data')])
    t.equal(count(deployment('web', fields)), 2)
})

t.test('a trial keeps only the patches that remove their finding and cause no other', async t => {
  const objects = [deployment('web'), deployment('api'), service('web'), service('api')]
  const reportOf = (...causes) => [
    { findings: causes.map(({ id, subject }) => ({ id: `${id}:${subject}` })), accepted: [], diagnosis: { causes } }
  ]
  const found = [cause('one-replica'), cause('one-replica', 'api')]
  const patches = proposePatches(found, objects)
  const application = { workloads: objects.slice(0, 2), services: objects.slice(2) }
  const judge = (after, patched) =>
    judgeTrial({ application, patches, before: reportOf(...found), after: reportOf(...after), patched })
  t.equal(judge([]).patches, patches)
  t.strictSame([...judge([found[0]]).rejections], [['one-replica:deployment/web', 'the finding remained']])
  t.strictSame(judge([cause('rollout-stuck', 'api')]).patches, [patches[0]])
  t.strictSame(
    judge([cause('rollout-stuck', 'unpatched', { obstacle: 'quota' })]).patches,
    [],
    'added pods can use up a shared quota'
  )
  for (const other of [cause('never-recovers', 'db', { obstacle: 'lost-node' }), cause('traffic-after-stopping', 'db')])
    t.hasStrict(
      judge([other], objects),
      { patches, unrelated: [`${other.id}:deployment/db`] },
      'no patch has touched that workload'
    )
  t.equal(
    judge([cause('no-budget')], objects).patches[2].findingId,
    'no-budget:deployment/web',
    'a further patch is tried first'
  )
})

t.test('a trial repeats only the runs that a patch can affect', async t => {
  const objects = [deployment('web', { container: { lifecycle: undefined } }), service('web')]
  const repeated = (id, run = {}, findings = []) => {
    const [patch] = proposePatches([cause(id)], objects)
    return scenarios
      .filter(scenario => canAffect(patch, { scenario, ...run }, { findings, accepted: [] }))
      .map(({ name }) => name)
  }
  t.strictSame(repeated('no-budget'), ['drain', 'upgrade'])
  t.strictSame(repeated('rollout-stops-all'), ['rollout'])
  t.strictSame(repeated('traffic-after-stopping'), ['rollout', 'drain', 'upgrade', 'replace-all', 'reapply'])
  t.equal(repeated('one-replica').length, scenarios.length)
  t.strictSame(
    repeated('one-replica', { smallCluster: { workloads: ['deployment/api'] } }),
    [],
    'the workload does not run there'
  )
  t.equal(
    repeated('no-budget', {}, [{ id: 'no-budget:deployment/web' }]).length,
    scenarios.length,
    'a run that showed its finding'
  )
})

t.test('kustomize builds the manifests that were tried', async t => {
  const strict = { maxSkew: 1, topologyKey: 'kubernetes.io/hostname', whenUnsatisfiable: 'DoNotSchedule' }
  const budget = name => ({
    apiVersion: 'policy/v1',
    kind: 'PodDisruptionBudget',
    metadata: { name },
    spec: { minAvailable: 2, selector: { matchLabels: { app: name } } }
  })
  const blocking = (name, obstacle) =>
    cause('budget-blocks-drain', name, {
      obstacle,
      subject: `poddisruptionbudget/${name}`,
      workload: `deployment/${name}`
    })
  const text = listOf(
    deployment('web', {
      container: { lifecycle: undefined, readinessProbe: undefined, livenessProbe: { httpGet: { port: 80 } } }
    }),
    deployment('stuck', { strategy: { rollingUpdate: { maxSurge: 1 } } }),
    ...['a', 'b', 'c'].flatMap(name => [
      deployment(name, { replicas: 2, pod: { topologySpreadConstraints: [strict] } }),
      budget(name)
    ]),
    service('web')
  )
  const causes = [
    ...['one-replica', 'traffic-after-stopping', 'traffic-before-listening', 'liveness-probe', 'rollout-stops-all'].map(
      id => cause(id)
    ),
    ...[
      cause('rollout-stuck', 'stuck'),
      cause('replicas-reset', 'a'),
      cause('one-zone', 'b', { obstacle: 'scheduling' })
    ],
    ...[blocking('a', 'spread'), blocking('b', 'strict-budget'), blocking('c', 'foreign-pods')]
  ]
  const { items } = JSON.parse(text)
  const patches = proposePatches(causes, items)
  t.equal(patches.length, causes.length)
  const folder = testdir(t, {
    'app.json': text,
    'kustomization.yaml': 'resources: [app.json]\ncomponents: [fixes]',
    fixes: Object.fromEntries(formatComponent(patches, items))
  })
  const byName = objects =>
    Object.fromEntries(objects.map(object => [`${object.kind} ${object.metadata.name}`, object]))
  const tried = patchManifests(
    items.map(object => ({ object })),
    patches
  )
  t.strictSame(
    byName(readDocuments(execFileSync(kubectlPath(), ['kustomize', folder], { encoding: 'utf8' }))),
    byName(tried.map(({ object }) => object))
  )
})

t.test('a webhook is exempted only from a namespace in which nothing else runs', async t => {
  const count = (namespace, ...names) => {
    const workloads = names.map(name => ({ ...deployment(name), metadata: { name, namespace } }))
    const webhooks = [
      { name: 'gate', rules: [{ resources: ['pods'] }], clientConfig: { service: { name: 'gate', namespace } } }
    ]
    const configuration = { kind: 'ValidatingWebhookConfiguration', metadata: { name: 'gate' }, webhooks }
    const blocked = {
      id: 'webhook-blocks-pods',
      subject: 'validatingwebhookconfiguration/gate',
      workload: `deployment/gate.${namespace}`
    }
    return proposePatches([blocked], [...workloads, configuration]).length
  }
  t.strictSame([count('policy', 'gate'), count('shop', 'gate', 'web'), count('kube-system', 'gate')], [1, 0, 0])
})
