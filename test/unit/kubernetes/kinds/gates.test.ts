// Tests how feature gate settings are resolved, and that the fields of a disabled gate are dropped from every kind.

import { readFileSync } from 'node:fs'
import t from 'tap'
import {
  defaultGates,
  type GateName,
  gatedFields,
  gateStateOf,
  kubernetesVersions,
  parseBooleanSettings,
  resolveGates,
  switchableGateNames
} from '../../../../lib/kubernetes/feature-gates/index.js'
import { gates } from '../../../../lib/kubernetes/feature-gates/supported-gates.js'
import { dropGatedFields, kindsForGates } from '../../../../lib/kubernetes/kinds/index.js'
import type { Schema } from '../../../../lib/kubernetes/object/index.js'
import { kindOf } from './kind-lookup.js'
import { modelsOf } from './random-objects.js'

const models: Record<string, Schema> = JSON.parse(
  readFileSync(new URL('../../../../resources/schemas.json', import.meta.url), 'utf8')
)
const byDefault = switchableGateNames.filter(name => defaultGates.has(name))
const alphas = switchableGateNames.filter(
  name => gates[name]?.switches === 'always' && gateStateOf(name, '1.34')?.stage === 'alpha'
)
const mutation = 'MutatingAdmissionPolicy'
const version = 'admissionregistration.k8s.io/v1beta1'

t.test('--feature-gates and --runtime-config determine the enabled gates or produce an error', async t => {
  const table: [
    gates: string,
    versions: string,
    opened: readonly GateName[],
    closed: readonly GateName[],
    said: string
  ][] = [
    ['', '', [], [], ''],
    ['ImageVolume=true', '', ['ImageVolume'], [], ''],
    ['ImageVolume=T, JobManagedBy=0', '', ['ImageVolume'], ['JobManagedBy'], ''],
    ['AllBeta=true,ImageVolume=false', '', [], [], ''],
    ['AllAlpha=true,AllBeta=false', '', alphas, byDefault, ''],
    ['WatchList=true,CBORServingAndStorage=false', 'apps/v1', [], [], ''],
    [`${mutation}=true`, version, [mutation], [], ''],
    [`${mutation}=true`, 'api/beta=true', [mutation], [], ''],
    [
      `${mutation}=true`,
      `api/all=true,${version}=false`,
      [],
      [],
      `feature gate ${mutation} needs --runtime-config ${version}=true`
    ],
    ['', version, [], [], `${version} needs --feature-gates ${mutation}=true`],
    ['', 'apps/v1=false', [], [], 'kabuki always serves what it has of apps/v1'],
    ['CBORServingAndStorage=true', '', [], [], 'feature gate CBORServingAndStorage is always off in kabuki'],
    ['WatchList=false', '', [], [], 'feature gate WatchList is always on in kabuki'],
    ['WinDSR=false', '', [], [], 'cannot set feature gate WinDSR to false, feature is locked to true'],
    ['Foo=false', '', [], [], 'unrecognized feature gate: Foo']
  ]
  for (const [features, versions, enabled, disabled, expectedMessage] of table) {
    const {
      enabled: open,
      errors,
      ignored,
      effective
    } = resolveGates({
      featureGates: parseBooleanSettings(features),
      runtimeConfig: parseBooleanSettings(versions, 'true')
    })
    const expected = [...byDefault, ...enabled].filter(name => !disabled.includes(name)).sort()
    t.strictSame(
      [[...open].sort(), [...errors, ...ignored].join()],
      [expected, expectedMessage],
      `${features} ${versions}`
    )
    t.strictSame(
      resolveGates(effective),
      { enabled: open, errors, ignored: [], effective },
      'the effective settings resolve to the same gates again'
    )
  }
  t.throws(() => parseBooleanSettings('ImageVolume'), { message: 'missing bool value for ImageVolume' })
  const invalid = 'invalid value of ImageVolume=maybe, err: strconv.ParseBool: parsing "maybe": invalid syntax'
  t.throws(() => parseBooleanSettings('ImageVolume=maybe'), { message: invalid })
})

const schemas = { get: (name: string) => models[name] }

t.test('the fields of a disabled gate are dropped, unless the stored object uses that gate', async t => {
  const modelsByVersion = kubernetesVersions.map(version => modelsOf(version))
  for (const path of gatedFields.keys()) {
    const at = path.lastIndexOf('.')
    t.ok(
      modelsByVersion.some(all => all[path.slice(0, at)]?.properties?.[path.slice(at + 1)]),
      `${path} is a field`
    )
  }
  const bare = { containers: [{ name: 'c' }] }
  const table = {
    HostnameOverride: { ...bare, hostnameOverride: 'b' },
    ImageVolume: { ...bare, volumes: [{ name: 'v', image: { reference: 'x' } }] },
    PodLevelResources: { ...bare, resources: { limits: { cpu: '1' } } },
    ContainerRestartRules: {
      containers: [{ name: 'c', restartPolicy: 'Never', restartPolicyRules: [{ action: 'Restart' }] }]
    },
    ContainerStopSignals: { containers: [{ name: 'c', lifecycle: { stopSignal: 'SIGINT' } }] }
  }
  const deployment = spec => spec && { metadata: {}, spec: { template: { spec: structuredClone(spec) } } }
  for (const [gate, spec] of Object.entries(table)) {
    const afterDrop = (open, old) => {
      const object = deployment(spec)
      const inUse = dropGatedFields(schemas, new Set(open), kindOf('apps/v1', 'Deployment'), object, deployment(old))
      return [object.spec.template.spec, inUse.has(gate)]
    }
    t.strictSame(afterDrop([gate], undefined), [spec, true], `fields are kept when ${gate} is enabled`)
    t.strictSame(afterDrop([], undefined), [bare, false], `fields are dropped when ${gate} is disabled`)
    for (const [used, old] of Object.entries(table)) {
      t.strictSame(
        afterDrop([], old),
        used === gate ? [spec, true] : [bare, false],
        `${gate} is disabled and the stored object uses ${used}`
      )
    }
  }
})

t.test(
  'image volumes and the restart policies of non-sidecar containers are dropped when their gates are disabled',
  async t => {
    const defaulted = (open: readonly GateName[]) => {
      const volumes = [
        { name: 'v', image: { reference: 'nginx' } },
        { name: 'e', emptyDir: {} }
      ]
      const volumeMounts = volumes.map(({ name }) => ({ name, mountPath: `/${name}` }))
      const spec = {
        volumes,
        containers: [{ name: 'c', restartPolicy: 'Never', volumeMounts }],
        initContainers: [
          { name: 'i', restartPolicy: 'Never' },
          { name: 's', restartPolicy: 'Always' }
        ]
      }
      const job = { apiVersion: 'batch/v1', kind: 'Job', metadata: {}, spec: { template: { spec } } }
      dropGatedFields(schemas, new Set(open), kindOf('batch/v1', 'Job'), job)
      const names = (list: readonly { name: string }[]) => list.map(({ name }) => name).join()
      const policies = [...spec.containers, ...spec.initContainers]
        .map(({ restartPolicy }) => restartPolicy ?? 'none')
        .join()
      return [names(spec.volumes), names(spec.containers[0]?.volumeMounts ?? []), policies]
    }
    t.strictSame(defaulted([]), ['e', 'e', 'none,none,Always'])
    t.strictSame(defaulted(['ImageVolume', 'ContainerRestartRules']), ['v,e', 'v,e', 'Never,Never,Always'])
  }
)

t.test('a gated kind is served only when its gate is enabled', async t => {
  const namesWith = (gates: readonly GateName[]) => kindsForGates(new Set(gates)).map(({ kind }) => kind)
  t.notOk(namesWith([]).includes(mutation))
  t.ok(namesWith([mutation]).includes(mutation))
})
