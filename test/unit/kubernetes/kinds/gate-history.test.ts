// Tests which feature gates each Kubernetes version enables, and which of them users may change.

import { readFileSync } from 'node:fs'
import t from 'tap'
import {
  gatesOf,
  kubernetesVersions,
  parseBooleanSettings,
  parseVersion,
  resolveGates,
  switchableGateNames,
  upgradeError
} from '../../../../lib/kubernetes/feature-gates/index.js'

t.test('a Kubernetes version is parsed from its common spellings', async t => {
  for (const text of ['1.36', 1.36, 'v1.36', 'V1.36.2', ' 1.36.x\r']) t.equal(parseVersion(text), '1.36')
  t.equal(parseVersion('Latest'), kubernetesVersions.at(-1))
  for (const text of ['', '36', '1.3', '1.360', '2.36', '1,36', null])
    t.throws(() => parseVersion(text), /choose 1\.34, /)
})

t.test('the Kubernetes version determines which gated features are on by default', async t => {
  const versionsWith = gate => kubernetesVersions.filter(kubernetesVersion => gatesOf({ kubernetesVersion }).has(gate))
  t.equal(versionsWith('ImageVolume')[0], '1.35')
  t.equal(versionsWith('MaxUnavailableStatefulSet')[0], '1.37')
  t.strictSame(versionsWith('AuthorizeNodeWithSelectors'), kubernetesVersions)
})

t.test('setting a feature gate is accepted or rejected according to the Kubernetes version', async t => {
  const table = [
    ['1.35', 'ImageVolume=false', /^$/],
    ['1.35', 'JobManagedBy=false', /feature is locked to true/],
    ['1.34', 'EnvFiles=true', /always off in kabuki's 1.34: --kubernetes-version 1.35 has it on/],
    ['1.34', 'ConstrainedImpersonation=true', /unrecognized feature gate: .*new in Kubernetes 1.35/],
    ['1.37', 'AuthorizeNodeWithSelectors=true', /unrecognized feature gate: .*no longer/],
    ['1.37', 'GenericWorkload=true', /^feature gate GenericWorkload is always off in kabuki$/],
    [
      '1.36',
      'ContainerRestartRules=false',
      /RestartAllContainersOnContainerExits is enabled, but depends on .*\[ContainerRestartRules\]/
    ],
    ['1.37', 'constructor=true', /^unrecognized feature gate: constructor$/]
  ] as const
  for (const [kubernetesVersion, text, expected] of table) {
    const { errors, ignored } = resolveGates({ kubernetesVersion, featureGates: parseBooleanSettings(text) })
    t.match([...errors, ...ignored].join(), expected, `${kubernetesVersion} ${text}`)
  }
})

t.test('data from a Kubernetes version that this kabuki does not support is rejected', async t => {
  t.match(upgradeError('1.99', '1.99'), /install a newer kabuki/)
})

t.test('docs/reference/versions.md lists every feature gate that users can set', async t => {
  const page = readFileSync('docs/reference/versions.md', 'utf8')
  t.strictSame(
    switchableGateNames.filter(name => !page.includes(`\`${name}\``)),
    []
  )
})
