// Tests what an exploration takes from a project and from the operator's Deployment, without starting a cluster.

import { join } from 'node:path'
import t from 'tap'
import { discoverProject, reviseProject } from '../../../lib/testing/explore/runner/discover-project.js'
import { RejectedStepError } from '../../../lib/testing/explore/runner/explore-error.js'
import { resolveOperatorSettings } from '../../../lib/testing/explore/runner/operator-settings.js'
import { type ExploreStep, readWorkload } from '../../../lib/testing/explore/runner/read-workload.js'
import {
  describeMissingImageFiles,
  findProjectAround,
  fromProject,
  type RunOptions,
  resolveVariables
} from '../../../lib/testing/index.js'
import { testdir } from '../../support/testdir.js'
import { skipWithoutTools, useTools, withTools } from '../tools/manifests/tools.js'
import {
  binding,
  crd,
  deployment,
  documents,
  fromField,
  kubebuilderConfig,
  object,
  role,
  site
} from './operator-project-fixture.js'

useTools(t)

function resolve(
  options: RunOptions,
  steps: readonly ExploreStep[] = [{ name: 'site', apply: site() }],
  earlier: string[] = []
) {
  const { program, installation, workload, notices } = resolveOperatorSettings(
    { deployment: true, ...options },
    readWorkload(steps)
  )
  const given = { ...installation.env, ...program.env }
  return {
    ...installation,
    env: { ...(installation.deployment && resolveVariables(installation.deployment, given).values), ...given },
    roles: installation.grants?.map(({ name }) => name),
    steps: workload.steps.map(({ name }) => name),
    samples: workload.steps.flatMap(step => ('objects' in step ? step.objects : [])),
    notices: [...earlier, ...notices].join('\n')
  }
}

function discover(root: string, options: RunOptions = {}) {
  const notices: string[] = []
  const { steps, ...manifests } = discoverProject(root, options, text => notices.push(text))
  return resolve({ ...options, ...manifests }, steps, notices)
}

const literals = (env: object) => Object.entries(env).map(([name, value]) => ({ name, value }))

t.test('a kubebuilder project is read as config/default deploys it, and options replace its parts', async t => {
  const patch = documents(
    deployment({ env: literals({ B: 'patched' }), envFrom: [{ configMapRef: { name: 'settings' } }] })
  )
  const overlay = { patches: [{ patch }], configMapGenerator: [{ name: 'settings', literals: ['C="x=y"'] }] }
  const root = testdir(t, { config: kubebuilderConfig({ env: literals({ A: 'a', B: 'b' }) }, overlay) })
  const { namespace, roles, steps, env, notices } = discover(root)
  t.strictSame(
    [namespace, roles, steps, env],
    ['sites-system', ['manager-role'], ['site'], { A: 'a', B: 'patched', C: 'x=y' }]
  )
  t.match(notices, /CRDs in .*bases.*roles in .*rbac.*samples .*site\.yaml.*Deployment sites/s)
  const replaced = discover(root, { crds: [crd(['greeting'])], rbac: [role('ClusterRole', 'least')] })
  t.strictSame([replaced.roles, replaced.objects[0]?.object, replaced.env], [['least'], crd(['greeting']), env])
  const named = resolve({ crds: join(root, 'config/crd') })
  t.strictSame(
    [named.namespace, named.roles, named.env],
    ['default', undefined, env],
    'without the project, only the Deployment is found'
  )
})

t.test(
  'with kubectl, the project gets its prefix, and its Deployment still has its own name too',
  { skip: skipWithoutTools },
  async t => {
    const overlay = { namePrefix: 'my-', configMapGenerator: [{ name: 'settings', literals: ['C=c'] }] }
    const root = testdir(t, {
      config: kubebuilderConfig({ envFrom: [{ configMapRef: { name: 'settings' } }] }, overlay)
    })
    const { namespace, roles, steps, env, notices } = withTools(true, () => discover(root, { deployment: 'sites' }))
    t.strictSame([namespace, roles, steps, env], ['sites-system', ['my-manager-role'], ['site'], { C: 'c' }])
    t.match(notices, /^Using the CRDs in .*bases.*roles in .*rbac/s)
  }
)

t.test('the deploy folder of an old operator-sdk project is read', async t => {
  const deploy = {
    'operator.yaml': documents(deployment({ env: [fromField('WATCH_NAMESPACE', 'metadata.namespace')] })),
    'other-bundle.yaml': documents(deployment({}), role('ClusterRole', 'other'), binding('ClusterRole', 'other')),
    'role.yaml': documents(role()),
    'role_binding.yaml': documents(binding('ClusterRole', 'manager-role', 'REPLACE_NAMESPACE')),
    crds: { 'sites_crd.yaml': documents(crd()), 'site_cr.yaml': documents(site()) }
  }
  const { roles, steps, env } = discover(testdir(t, { deploy }))
  t.strictSame([roles, steps, env], [['manager-role'], ['site_cr'], { WATCH_NAMESPACE: 'default' }])
})

const [v1, v2, empty] = [site(), site('v2'), site('v1', null)].map(sample => documents(sample))
for (const [title, samples, expected] of [
  ['the storage version of a sample is chosen', { 'a.yaml': v2, 'b.yaml': v1, 'c.yaml': documents(site('v0')) }, ['b']],
  ['a sample that is filled in is preferred', { 'a.yaml': v2, 'b.yaml': empty }, ['a']],
  ['an empty sample is used if it is valid', { 'a.yaml': empty }, ['a']],
  [
    'one of many alternative samples is chosen',
    { 'a-tls.yaml': v1, 'b.yaml': v1, 'c-x.yaml': v1, 'd-x.yaml': v1 },
    ['b']
  ],
  ['the base of the samples is chosen', { base: { 'a.yaml': v1 }, overlays: { 'b.yaml': v1 } }, ['a']],
  [
    'samples follow their kustomization',
    {
      'kustomization.yaml': 'resources: [z/b.yaml, a.yaml]',
      z: { 'b.yaml': documents({ ...site(), metadata: { name: 'other' } }) },
      'a.yaml': v1,
      'c.yaml': v1
    },
    ['b', 'a']
  ],
  [
    'the files are used if their kustomization fails',
    { 'kustomization.yaml': 'resources: [gone]', 'a.yaml': v1 },
    ['a']
  ]
] as const)
  t.test(title, async t =>
    t.strictSame(discover(testdir(t, { config: { ...kubebuilderConfig({}), samples } })).steps, expected)
  )

t.test('a field that the CRD does not define is removed from a sample, with a notice', async t => {
  const config = {
    ...kubebuilderConfig({}),
    samples: { 'a.yaml': documents(site('v1', { greeting: 'Hello', old: 1 })) }
  }
  const { samples, notices } = discover(testdir(t, { config }))
  t.strictSame(samples, [site()])
  t.match(notices, 'does not define: spec.old.')
})

t.test('a Role moves to the namespace of its binding', async t => {
  const rbac = [
    { ...role('Role'), metadata: { name: 'manager-role', namespace: 'marker' } },
    binding('Role', 'manager-role', 'system')
  ]
  t.strictSame(
    resolve({ rbac }).objects.map(({ object }) => object.metadata.namespace),
    ['system', 'system']
  )
})

t.test('examples replace a scaffolded sample that lacks required fields', async t => {
  const config = {
    crd: { 'crd.yaml': documents(crd(['greeting'])) },
    samples: { 'a.yaml': documents(site('v1', { foo: 'bar' })) }
  }
  const root = testdir(t, { with: { config, example: { 'b.yaml': v1 } }, without: { config: structuredClone(config) } })
  t.match(discover(join(root, 'with')), { steps: ['b'], notices: /not filled in and needs greeting/ })
  t.throws(() => discover(join(root, 'without')), /no usable sample/)
})

t.test(
  "variables come from the operator's container in a rendered chart, and only their names are reported",
  async t => {
    const secret = (name: string, key: string) => ({ name, valueFrom: { secretKeyRef: { name: 'login', key } } })
    const operator = deployment({
      envFrom: [{ prefix: 'MY_', configMapRef: { name: 'settings' } }, { secretRef: { name: 'external' } }],
      env: [
        ...[secret('TOKEN', 'token'), secret('ABSENT', 'none'), fromField('APP', "metadata.labels['app']")],
        ...literals({
          HOST: 'a',
          PORT: 80,
          URL: '$(HOST):$(PORT)/$$(PORT)',
          PATH: '/app',
          HOME: '/app',
          CERT: '/tls/a.crt'
        }),
        { name: 'CPUS', valueFrom: { resourceFieldRef: { resource: 'limits.cpu', divisor: 1 } } }
      ],
      resources: { limits: { cpu: 2 } },
      volumeMounts: [{ name: 'tls', mountPath: '/tls' }]
    })
    const hook = { name: 'a', annotations: { 'helm.sh/hook': 'test' } }
    const chart = documents(
      ...[
        { ...deployment({}), metadata: hook },
        object('v1', 'Pod', 'a', { metadata: hook }),
        deployment({ env: null }, 'db-manager')
      ],
      ...[operator, crd(), role(), binding(), object('v1', 'ConfigMap', 'settings', { data: { MODE: 'fast' } })],
      object('v1', 'Secret', 'login', { stringData: { token: 'hunter2' } })
    )
    const file = join(testdir(t, { 'chart.yaml': `---\n# Source: empty.yaml\n---\n${chart}` }), 'chart.yaml')
    const { env, notices } = resolve({ crds: file, rbac: file, env: { HOST: 'b$$' } })
    t.strictSame(env, {
      MY_MODE: 'fast',
      TOKEN: 'hunter2',
      APP: 'sites',
      HOST: 'b$$',
      PORT: '80',
      URL: 'b$$:80/$(PORT)',
      CPUS: '2'
    })
    t.match(notices, /--deployment: db-manager\..*TOKEN.*PATH, HOME, CERT.*Secret external, ABSENT/s)
    t.notMatch(notices, 'hunter2')
    for (const choice of ['db-manager', false]) t.strictSame(resolve({ crds: file, deployment: choice }).env, {})
    t.throws(
      () => resolve({ crds: file, deployment: 'none' }),
      /none is not in the manifests, which have a, db-manager, sites/
    )
  }
)

t.test('the operator sees the objects of the steps, whichever namespace its manifests name', async t => {
  const outline = (variable: object, kind: string, options = {}, steps?: ExploreStep[]): string => {
    const operator = { ...deployment({ env: [variable] }), metadata: { name: 'sites', namespace: 'own' } }
    const { namespace, env, samples } = resolve(
      { crds: [crd()], rbac: [operator, role(kind), binding(kind)], ...options },
      steps
    )
    return [namespace, env.WATCH_NAMESPACE, samples[0]?.metadata.namespace ?? 'default'].join()
  }
  const [own, fixed] = [fromField('WATCH_NAMESPACE', 'metadata.namespace'), { name: 'WATCH_NAMESPACE', value: 'prod' }]
  t.equal(outline(own, 'ClusterRole'), 'default,default,default')
  t.equal(outline(own, 'Role', { namespace: 'here' }), 'here,here,here')
  t.equal(outline(own, 'ClusterRole', { env: { WATCH_NAMESPACE: '' } }), 'own,,default')
  t.equal(outline(fixed, 'ClusterRole'), 'own,default,default')
  t.equal(outline(fixed, 'Role'), 'default,default,default')
  t.equal(outline(fixed, 'ClusterRole', {}, [{ name: 'unknown', run() {} }]), 'own,,default')
})

t.test("a binding may refer to a role by the name that kustomize's prefix gives it", async t => {
  t.strictSame(resolve({ rbac: [role(), binding('ClusterRole', 'sites-manager-role')] }).roles, ['manager-role'])
})

t.test('a discovered sample or webhook that fails is left out with a notice', async t => {
  const project = { steps: [{ name: 'a' }, { name: 'b' }] }
  const unserved = new RejectedStepError('a', 'failed calling webhook "v"', '', true)
  const invalid = new RejectedStepError('a', 'spec.size: Required value', '')
  const notices = []
  const revise = (from, error, options = {}) => reviseProject(from, options, error, (...texts) => notices.push(texts))
  t.strictSame(revise(project, unserved), { ...project, webhooks: [] })
  t.strictSame(revise(project, invalid), { ...project, steps: [{ name: 'b' }] })
  t.match(notices, [
    [/without them/, 'the webhooks'],
    [/sample a, .*Required value/, 'the sample a']
  ])
  t.equal(revise(project, unserved, { webhooks: 'mine.yaml' }), undefined, "the user's own webhooks stay")
  t.equal(revise({ ...project, webhooks: [] }, unserved), undefined)
  t.equal(
    revise(project, new RejectedStepError('a', 'admission webhook "v" denied the request', '')),
    undefined,
    'a denial may be a bug'
  )
  t.equal(revise({ steps: [{ name: 'a' }] }, invalid), undefined, 'the last sample stays')
  t.equal(
    revise(project, new RejectedStepError('a', 'failed calling webhook "v": EOF', '')),
    undefined,
    'a broken webhook is an error'
  )
})

/** Resolves the options of a command that names its steps. */
const resolveAround = (options, steps?) =>
  resolve({ ...options, [fromProject]: findProjectAround([options.crds, options.rbac].flat()) }, steps)

t.test(
  'named parts of a project get the names, namespace and patches of its kustomization',
  { skip: skipWithoutTools },
  async t => {
    const conversion = { strategy: 'Webhook', webhook: { conversionReviewVersions: ['v1'] } }
    const overlay = {
      namePrefix: 'my-',
      resources: ['../crd', '../rbac', '../manager', '../hooks', 'binding.yaml'],
      patches: [{ patch: documents({ ...crd(), spec: { conversion } }) }],
      configMapGenerator: [{ name: 'settings', literals: ['C=c'], options: { disableNameSuffixHash: true } }]
    }
    const checks = object('admissionregistration.k8s.io/v1', 'ValidatingWebhookConfiguration', 'checks')
    const hooks = { 'kustomization.yaml': 'resources: [checks.yaml]', 'checks.yaml': documents(checks) }
    const other = { 'kustomization.yaml': '{ namePrefix: other-, resources: [../crd, ../manager] }' }
    const config = join(testdir(t, { config: { ...kubebuilderConfig({}, overlay), hooks, other } }), 'config')
    const read = options => {
      const { objects, ...rest } = withTools(true, () => resolveAround({ crds: join(config, 'crd/bases'), ...options }))
      return {
        ...rest,
        names: objects.map(({ object }) => object.metadata.name),
        conversion: objects[0].object.spec.conversion
      }
    }
    const plain = read({})
    t.strictSame([plain.namespace, plain.roles, plain.conversion], ['sites-system', undefined, conversion])
    t.match(plain.names.join(), /my-settings.*my-checks$/)
    t.strictSame(read({ rbac: join(config, 'rbac') }).roles, ['my-manager-role', 'my-unbound'])
    t.strictSame(
      read({ rbac: [join(config, 'rbac'), binding()] }).roles,
      ['manager-role'],
      "the user's binding still finds its role"
    )
    t.strictSame(read({ webhooks: join(config, 'hooks') }).names, plain.names)
    const unhooked = read({ env: { ENABLE_WEBHOOKS: 'false' } })
    t.strictSame([unhooked.conversion, unhooked.names], [undefined, plain.names.slice(0, -1)])
    t.equal(
      read({ crds: join(config, 'other') }).deployment.workload.metadata.name,
      'other-sites',
      "the user's own overlay stays"
    )
  }
)

t.test('a project that the user did not ask for hides no objects, and does not apply to another operator', async t => {
  const config = kubebuilderConfig({ env: [fromField('WATCH_NAMESPACE', 'metadata.namespace')] })
  const root = testdir(t, { config, 'other.yaml': documents({ ...crd(), metadata: { name: 'others.example.com' } }) })
  const { namespace, env } = resolveAround({ crds: join(root, 'config/crd') }, [{ name: 'unknown', run() {} }])
  t.strictSame([namespace, env], ['sites-system', { WATCH_NAMESPACE: '' }])
  t.equal(resolveAround({ crds: join(root, 'other.yaml') }).deployment, undefined)
})

t.test("the container's arguments are named without their values", async t => {
  const { notices } = resolve({
    rbac: [role(), deployment({ args: ['run', '--token=hunter2', '--password', 'swordfish'] })]
  })
  t.match(notices, /your command: run, --token, --password\.$/)
})

t.test("the files of the operator's image that are missing here are named", async t => {
  const Dockerfile = `FROM golang AS builder
    COPY src/ src/
    RUN ln -s tools/helper helper
    FROM scratch
    COPY --from=builder /workspace/manager /manager
    COPY --chmod=755 dist/* tools/
    COPY templates templates
    COPY LICENSE /legal
    ENTRYPOINT ["/manager"]`
  const root = testdir(t, { Dockerfile, templates: {} })
  t.match(describeMissingImageFiles(root, root), ['missing here: tools/helper (from dist/*). '])
  t.strictSame(describeMissingImageFiles(join(root, 'templates')), [])
})
