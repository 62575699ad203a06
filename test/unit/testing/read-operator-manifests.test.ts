// Tests what is read from an operator's manifests, in the layouts that real projects use.

import t from 'tap'
import { webhooksOf } from '../../../lib/testing/run/apply-installation.js'
import { type InstallOptions, kindAndName, readInstallation } from '../../../lib/testing/run/read-installation.js'
import { testdir } from '../../support/testdir.js'
import { useTools } from '../tools/manifests/tools.js'

useTools(t)

const documents = (...objects: readonly object[]): string =>
  objects.map(object => JSON.stringify(object)).join('\n---\n')
const object = (kind: string, name: string, namespace?: string, more = {}) => ({
  apiVersion: 'v1',
  kind,
  metadata: { name, namespace },
  ...more
})
const binding = (role: string, name: string, account: string, namespace?: string) =>
  object(`${role}Binding`, name, undefined, {
    roleRef: { kind: role, name },
    subjects: [{ kind: 'ServiceAccount', name: account, namespace }]
  })
const service = { service: { name: 'webhook-service', namespace: 'system', path: '/hook' } }
const hooks = object('MutatingWebhookConfiguration', 'hooks', undefined, {
  webhooks: [
    { name: 'shop', clientConfig: service },
    { name: 'pod', clientConfig: service },
    { name: 'other', clientConfig: { url: 'https://127.0.0.1:1' } }
  ]
})
const shops = object('CustomResourceDefinition', 'shops', undefined, { spec: { group: 'example.com' } })
const deployment = (namespace?: string) => {
  const env = [
    { name: 'OWN', valueFrom: { fieldRef: { fieldPath: 'metadata.namespace' } } },
    { name: 'WATCH_NAMESPACE', valueFrom: { fieldRef: { fieldPath: 'metadata.namespace' } } },
    { name: 'CLOUD', value: 'real' }
  ]
  return object('Deployment', 'manager', namespace, {
    spec: { template: { spec: { serviceAccountName: 'manager', containers: [{ env }] } } }
  })
}
const config = (deployed?: string) => ({
  config: {
    ...(deployed !== undefined && { default: { 'kustomization.yaml': deployed } }),
    manager: { 'manager.yaml': documents(deployment('system')) },
    crd: {
      'kustomization.yaml': 'resources: [bases/shops.yaml]\npatches: [{path: conversion.yaml}]',
      bases: { 'shops.yaml': documents(shops) },
      'conversion.yaml': documents({
        ...shops,
        spec: { conversion: { strategy: 'Webhook', webhook: { clientConfig: service } } }
      })
    },
    rbac: {
      'kustomization.yaml': 'resources: [role.yaml, rest.yaml]',
      'role.yaml': documents(object('ClusterRole', 'manager-role'), object('ClusterRole', 'shop-editor-role')),
      'rest.yaml': documents(
        object('ServiceAccount', 'manager', 'system'),
        object('Role', 'election'),
        binding('ClusterRole', 'manager-role', 'manager', 'system'),
        binding('Role', 'election', 'manager', 'system')
      )
    },
    webhook: {
      'manifests.yaml': documents(hooks),
      'kustomization.yaml': documents({
        resources: ['manifests.yaml'],
        patches: [
          {
            patch: documents({
              ...hooks,
              webhooks: ['pod', 'shop', 'other'].map(name => ({
                ...hooks.webhooks.find(hook => hook.name === name),
                objectSelector: {}
              }))
            })
          }
        ]
      })
    }
  }
})
const release = (namespace?: string) =>
  documents(
    deployment(namespace),
    hooks,
    object('Certificate', 'serving', namespace),
    object('ClusterRole', 'manager-role'),
    binding('ClusterRole', 'manager-role', 'manager', namespace),
    binding('ClusterRole', 'cluster-admin', 'upgrade-job', namespace),
    shops,
    ...(namespace === undefined ? [] : [object('Namespace', namespace)])
  )

const savedMetadata = {
  name: 'a',
  uid: 'u',
  resourceVersion: '7',
  managedFields: [{}],
  creationTimestamp: '2026-01-01T00:00:00Z'
}

const folder = testdir(t, {
  project: config('namespace: shop-system\nresources: [../crd, ../rbac, ../webhook]'),
  unhooked: config('namespace: shop-system\nresources: [../crd, ../rbac]'),
  bare: config(),
  'install.yaml': release('shops'),
  'helm.yaml': release(),
  rendered: { chart: { templates: { 'all.yaml': release() } } },
  chart: { 'Chart.yaml': 'name: shop' },
  unpatched: { 'kustomization.yaml': 'patches: [{path: none.yaml}]' },
  'nameless.yaml': 'apiVersion: v1\nkind: Role',
  'lower-case.yaml': documents(object('Role', 'a'), object('Rolebinding', 'a')),
  'least.yaml': documents(object('ClusterRole', 'least')),
  saved: {
    '._roles.yaml': '\0\x05\x16\x07',
    'roles.yaml': documents({
      apiVersion: 'v1',
      kind: 'RoleList',
      items: [{ ...object('Role', 'a'), metadata: savedMetadata }]
    }),
    'more.json': JSON.stringify([object('Role', 'b')])
  }
})

function read(options: InstallOptions) {
  const paths = Object.entries(options).map(([name, value]) => [
    name,
    typeof value === 'string' && name !== 'namespace' ? `${folder}/${value}` : value
  ])
  return readInstallation(Object.fromEntries(paths))
}

const conversion = 'conversion of shops'
const table: readonly (readonly [
  InstallOptions,
  namespace: string,
  grants: string | undefined,
  webhooks: readonly string[]
])[] = [
  [{}, 'default', undefined, []],
  [
    { crds: 'project/config/crd', rbac: 'project/config/rbac' },
    'shop-system',
    'manager-role election@shop-system',
    [conversion, 'pod', 'shop', 'other']
  ],
  [
    { rbac: 'project/config/default' },
    'shop-system',
    'manager-role election@shop-system',
    [conversion, 'pod', 'shop', 'other']
  ],
  [{ rbac: 'project/config/rbac', namespace: 'here', webhooks: [] }, 'here', 'manager-role election@here', []],
  [{ crds: 'project/config/crd/bases', env: { ENABLE_WEBHOOKS: 'false' } }, 'default', undefined, []],
  [{ rbac: 'unhooked/config/rbac/kustomization.yaml' }, 'shop-system', 'manager-role election@shop-system', []],
  [{ rbac: 'bare/config/rbac' }, 'system', 'manager-role election@system', ['pod', 'shop', 'other']],
  [{ rbac: 'unhooked/config/rbac/role.yaml' }, 'default', 'manager-role', []],
  [{ crds: 'install.yaml', rbac: 'install.yaml' }, 'shops', 'manager-role', ['shop', 'pod', 'other']],
  [{ crds: 'install.yaml' }, 'shops', undefined, ['shop', 'pod', 'other']],
  [{ crds: 'install.yaml', rbac: 'least.yaml' }, 'shops', 'least', ['shop', 'pod', 'other']],
  [{ rbac: 'helm.yaml' }, 'default', 'manager-role', ['shop', 'pod', 'other']],
  [{ rbac: 'rendered' }, 'default', 'manager-role', ['shop', 'pod', 'other']]
]

t.test("the operator's namespace, roles and webhooks are found in each project layout", async t => {
  for (const [options, ...expected] of table) {
    const { namespace, grants, objects } = read(options)
    const roles = grants?.map(grant => [grant.name, grant.namespace ?? []].flat().join('@')).join(' ')
    t.strictSame(
      [namespace, roles, objects.flatMap(({ object }) => webhooksOf(object))],
      expected,
      JSON.stringify(options)
    )
  }
})

t.test("a release file is installed without the operator's Deployment, and with its webhooks last", async t => {
  const { objects, skipped, env } = read({ crds: 'install.yaml', rbac: 'install.yaml', namespace: 'here' })
  t.strictSame(
    objects.map(({ object }) => kindAndName(object)),
    [
      ...['Namespace here', 'CustomResourceDefinition shops', 'ClusterRole manager-role'],
      ...['ClusterRoleBinding manager-role', 'ClusterRoleBinding cluster-admin', 'MutatingWebhookConfiguration hooks']
    ]
  )
  t.strictSame(
    { skipped, env },
    { skipped: ['Deployment manager', 'Certificate serving'], env: { OWN: 'here', WATCH_NAMESPACE: 'here' } }
  )
})

t.test(
  'environment variables that hold the operator namespace are found in the Deployment of a kubebuilder project',
  async t => {
    t.strictSame(read({ rbac: 'project/config/rbac' }).env, { OWN: 'shop-system' })
  }
)

t.test('lists and saved kubectl output are read, and hidden files are skipped', async t => {
  t.strictSame(
    read({ rbac: 'saved' }).objects.map(({ object }) => object.metadata),
    ['b', 'a'].map(name => ({ name, namespace: 'default' }))
  )
})

t.test('a custom kind is not mistaken for a built-in kind of the same name', async t => {
  const custom = ['Role', 'Service'].map(kind => ({ ...object(kind, 'custom'), apiVersion: 'example.com/v1' }))
  const { objects, grants, skipped } = read({ rbac: [object('ClusterRole', 'own'), ...custom] })
  t.strictSame(
    [objects.length, grants, skipped],
    [1, [{ kind: 'ClusterRole', name: 'own' }], ['Role custom', 'Service custom']]
  )
})

t.test('invalid manifests and options are rejected with a helpful message', async t => {
  for (const [options, message] of [
    [{ rbac: 'none' }, /^rbac: .*none not found in /],
    [{ rbac: 'bare/config/crd' }, /^rbac: there is no Role, ClusterRole or binding in .*crd$/],
    [{ rbac: [] }, /^rbac: there is no Role/],
    [{ crds: 'bare/config/rbac' }, /^crds: there is no CustomResourceDefinition in /],
    [{ webhooks: 'bare/config/rbac' }, /^webhooks: there is no webhook configuration in /],
    [{ crds: 'chart' }, /^crds: `helm template .* failed/],
    [{ crds: 'unpatched' }, /^crds: `kubectl kustomize .*none\.yaml/s],
    [{ rbac: 'nameless.yaml' }, /nameless.yaml:\d: a Role has no metadata.name/],
    [{ rbac: 'lower-case.yaml' }, /lower-case.yaml:\d: unknown kind Rolebinding: did you mean RoleBinding/],
    [{ crds: ['/dev/null'] }, /^crds: there are no manifests in .dev.null/],
    [
      { rbac: [object('RoleBinding', 'a', 'b', { subjects: { kind: 'User' } })] },
      /^rbac: RoleBinding a: subjects must be a list/
    ],
    [{ rbac: [null] }, /^rbac: this is not a Kubernetes object/],
    [{ namespace: 'A b' }, /not a valid namespace name/]
  ] as const)
    t.throws(() => read(options), message, JSON.stringify(options))
})
