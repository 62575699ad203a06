// Tests that `startCluster` accepts the same options as `kabuki up`, and rejects invalid ones with the same messages.
// The files that options name may use Windows encodings and line endings.

import { pathToFileURL } from 'node:url'
import t from 'tap'
import { readStartOptions } from '../../../bin/commands/up/start-cluster-options.js'
import { objectsOf } from '../../../lib/testing/client.js'
import type { StartOptions } from '../../../lib/testing/index.js'
import { readDefinitions } from '../../../lib/testing/prerequisites.js'
import { testdir } from '../../support/testdir.js'
import { useTools } from '../tools/manifests/tools.js'

const definition = (name: string): string =>
  `{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: ${name}}}`

const folder = testdir(t, {
  'encryption.yaml': [
    'kind: EncryptionConfiguration',
    'apiVersion: apiserver.config.k8s.io/v1',
    'resources: [{resources: [secrets], providers: [{identity: {}}]}]'
  ].join('\r\n'),
  'users.csv': Buffer.from('\ufefftoken,jane,1\r\n', 'utf16le') as unknown as string,
  'latin.csv': Buffer.from('a,b,1\ntoken,Jürgen,2\n', 'latin1') as unknown as string,
  'module.mjs': '',
  config: {
    crd: {
      'kustomization.yaml':
        'resources: [bases/shops.yaml, ../more]\npatches: [{path: patches/webhook_in_shops.yaml}]\n',
      'kustomizeconfig.yaml': 'nameReference: []',
      bases: { 'shops.yaml': definition('shops'), 'tills.yaml': definition('tills') },
      patches: { 'webhook_in_shops.yaml': definition('shops') }
    },
    more: {
      'two.yml': `${definition('a')}\n---\n${definition('b')}`,
      'three.json': '',
      'kustomization.yaml': 'resources: [two.yml]',
      'notes.txt': 'no'
    },
    round: { 'kustomization.yaml': 'resources: [.]' },
    empty: { 'notes.txt': 'no' },
    'values.yaml': 'size: 3',
    'torn.yaml': 'kind: [a'
  }
})

const accepted: readonly (readonly [given: unknown, read: object])[] = [
  [{}, { nodes: 1, stores: 1, zones: undefined, pagePort: undefined, dataDir: undefined }],
  [
    { nodes: 0, zones: [], serviceCidr: '', etcdPort: 0, controllers: ['*', '-job-controller'] },
    { nodes: 0, controllers: ['*', '-job-controller'] }
  ],
  [
    { nodes: '2', stores: 3, timeScale: 0.5, nodeGraceMs: 4_000 },
    { nodes: 2, stores: 3, timeScale: 0.5, nodeGraceMs: 4_000 }
  ],
  [
    { leaderElectLeaseDurationMs: 60_000, flags: ['--leader-elect-renew-deadline=30s'] },
    { leaderElectLeaseDurationMs: 60_000, leaderElectRenewDeadlineMs: 30_000 }
  ],
  [{ serviceCidr: '10.0.0.0/24,fd00::/112' }, { serviceCidr: '10.0.0.0/24,fd00::/112' }],
  [{ serviceCidr: 'fd00::/112,10.0.0.0/24' }, { serviceCidr: 'fd00::/112,10.0.0.0/24' }],
  [{ serviceCidr: 'fd00::/112' }, { serviceCidr: 'fd00::/112' }],
  [{ featureGates: { ImageVolume: true, AllBeta: false } }, { featureGates: { ImageVolume: true, AllBeta: false } }],
  [
    { zones: ['a', 'b'], dataDir: folder, pagePort: 7400 },
    { zones: ['a', 'b'], dataDir: folder, pagePort: 7400 }
  ],
  [
    { historyMs: 5, threads: 'one', allowsAll: true },
    { historyMs: 5, threads: 'one', allowsAll: true }
  ],
  [
    { images: [{ name: 'example.com/a', url: pathToFileURL(`${folder}/module.mjs`).href }] },
    { images: [{ name: 'example.com/a', url: pathToFileURL(`${folder}/module.mjs`).href }] }
  ],
  [
    { flags: [`--encryption-provider-config=${folder}/encryption.yaml`] },
    { settings: { encryption: { sealings: Array } } }
  ],
  [{ flags: ['--token-auth-file', `${folder}/users.csv`] }, { listedTokens: [{ token: 'token' }] }]
]

const rejected: readonly (readonly [given: unknown, why: RegExp])[] = [
  [{ node: 2 }, /unknown option '--node=2'.*Did you mean --nodes/],
  [{ stores: 2 }, /'--stores <n>' argument '2' is invalid.*an odd number/],
  [{ nodes: 1.5 }, /a whole number from 0 to 5000/],
  [{ nodes: 255 }, /at most 254 nodes can run containers; for more, use --runtime simulated/],
  [{ timeScale: 0 }, /a number above 0/],
  [{ leaderElectRenewDeadlineMs: 2_000 }, /'--leader-elect-renew-deadline <duration>'.*at least 3000 ms/],
  [{ port: 99_999 }, /a whole number from 1 to 65535/],
  [{ proxyMode: 'x' }, /Allowed choices are userspace/],
  [{ serviceCidr: 'abc' }, /a range such as/],
  [{ serviceCidr: 'fd00::/112,fd00:1::/112' }, /a range such as/],
  [{ serviceCidr: '10.0.0.0/24,fd00::/64' }, /a range such as/],
  [{ podManifests: './none' }, /none does not exist/],
  [{ images: [{ name: 'a/b', url: './none.mjs' }] }, /none\.mjs does not exist/],
  [{ flags: ['--detach'] }, /--detach only applies to the kabuki command/],
  [{ flags: ['nodes'] }, /too many arguments/],
  [{ schedulerConfiguration: { profile: [] } }, /profile/],
  [{ flags: [`--token-auth-file=${folder}/latin.csv`] }, /latin\.csv: line 2 is not UTF-8/]
]

t.test('startCluster accepts valid options', async t => {
  for (const [options, expected] of accepted)
    t.match(await readStartOptions(options as StartOptions), expected, JSON.stringify(options))
})

t.test('startCluster rejects invalid options with the messages of kabuki up', async t => {
  for (const [options, error] of rejected)
    await t.rejects(readStartOptions(options as StartOptions), error, JSON.stringify(options))
})

const definitions: readonly (readonly [paths: string | readonly string[], names: readonly string[]])[] = [
  [[], []],
  ['crd', ['shops', 'a', 'b']],
  ['crd/bases', ['shops', 'tills']],
  [
    ['more/two.yml', 'crd/bases/tills.yaml'],
    ['a', 'b', 'tills']
  ]
]

const invalidPaths: readonly (readonly [path: string, why: RegExp])[] = [
  ['crds', /^crds: .*crds not found in /],
  ['empty', /^crds: there are no manifests in .*empty: /],
  ['round', /cycle detected/],
  ['values.yaml', /values.yaml:1: an object has no apiVersion or kind/],
  ['torn.yaml', /^crds: .*torn.yaml:1: /]
]

t.test('initial CRDs are found in kustomize layouts, and missing or invalid files are reported', async t => {
  useTools(t)
  const configPath = (path: string): string => `${folder}/config/${path}`
  for (const [paths, names] of definitions) {
    const objects = readDefinitions([paths].flat().map(configPath)).map(({ object }) => object)
    t.strictSame(
      objects.map(({ metadata }) => metadata.name),
      names,
      String(paths)
    )
  }
  for (const [path, error] of invalidPaths) t.throws(() => readDefinitions(configPath(path)), error, path)
})

t.test('manifests are parsed the same way as in kubectl', async t => {
  const [object] = objectsOf(
    'apiVersion: v1\nkind: ConfigMap\ndata: {at: 9:30, day: 2026-01-02, here: ., long: 9007199254740993}\n---\n# nothing'
  )
  t.strictSame(object?.data, { at: '9:30', day: '2026-01-02', here: '.', long: 9007199254740993n })
  t.equal(objectsOf('kind: List\nitems: [{apiVersion: v1, kind: Pod}, {apiVersion: v1, kind: Node}]').length, 2)
})
