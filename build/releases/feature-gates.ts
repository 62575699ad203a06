// Reads the feature gates of each upstream release, and writes their history to
// `lib/kubernetes/feature-gates/upstream-gate-history.ts`.

import { parse } from 'yaml'
import { type KubernetesVersion, minorOf } from '../../lib/kubernetes/feature-gates/index.js'
import { readSource } from './upstream-source.js'

const featuresFile = 'k8s.io/kubernetes/pkg/features/kube_features.go'

interface GateSpec {
  readonly default: boolean
  readonly lockToDefault: boolean
  readonly preRelease: string
  readonly minCompatibilityVersion?: string
}

/** Returns the state of each gate in the format of the history table, such as `beta on needs ImageVolume`. */
export function readGates(version: KubernetesVersion): Map<string, string> {
  const dependencies = readDependencies(version)
  return new Map(
    [...listedGates(version), ...libraryGates(version)].map(([name, spec]) => {
      const stage = spec.preRelease === 'GA' ? 'stable' : spec.preRelease.toLowerCase()
      const needed = dependencies.get(name)
      return [
        name,
        [stage, spec.default && 'on', spec.lockToDefault && 'locked', needed && `needs ${needed}`]
          .filter(Boolean)
          .join(' ')
      ]
    })
  )
}

/**
 * By default, a component stays compatible with the previous release. So we ignore a gate's spec if its minimum
 * compatibility version rules that out.
 */
function* listedGates(version: KubernetesVersion): Generator<[string, GateSpec]> {
  const list = readSource(
    version,
    'k8s.io/kubernetes/test/compatibility_lifecycle/reference/versioned_feature_list.yaml'
  )
  // The list in 1.34 uses the names of the Go constants, which sometimes differ from the names of the gates.
  const constants = readSource(version, featuresFile).matchAll(/(\w+) featuregate\.Feature = "(\w+)"/g)
  const names = new Map([...constants].map(([, constant, name]) => [constant, name]))
  for (const { name, versionedSpecs } of parse(list) as { name: string; versionedSpecs: GateSpec[] }[]) {
    const spec = versionedSpecs.findLast(
      candidate => minorOf(candidate.minCompatibilityVersion ?? '1.0') < minorOf(version)
    )
    if (spec !== undefined) yield [names.get(name) ?? name, spec]
  }
}

/** Upstream's list omits the gates of these two libraries. If a gate has several versioned specs, the last one wins. */
function* libraryGates(version: KubernetesVersion): Generator<[string, GateSpec]> {
  for (const file of [
    'k8s.io/client-go/features/known_features.go',
    'k8s.io/component-base/logs/api/v1/kube_features.go'
  ]) {
    let name = ''
    for (const line of readSource(version, file).split('\n')) {
      name = /^\s+(\w+): +\{/.exec(line)?.[1] ?? name
      const [, isOn, preRelease] = /Default: (\w+), PreRelease: (?:featuregate\.)?(\w+)/.exec(line) ?? []
      if (preRelease !== undefined)
        yield [name, { default: isOn === 'true', preRelease, lockToDefault: line.includes('LockToDefault: true') }]
    }
  }
}

function readDependencies(version: KubernetesVersion): Map<string, string> {
  const code = readSource(version, featuresFile).replace(/\/\/.*/g, '')
  const table =
    /^var defaultKubernetesFeatureGateDependencies .*?\n(.*?)^\}/ms.exec(code)?.[1]?.replace(/\w+[.(]/g, '') ?? ''
  return new Map(
    table
      .matchAll(/(\w+): +\{([^}]*)\}/g)
      .map(([, name = '', dependencies = '']) => [name, dependencies.match(/\w+/g)?.join(' ') ?? ''])
  )
}

export function historySource(releases: ReadonlyMap<KubernetesVersion, ReadonlyMap<string, string>>): string {
  const names = [...new Set([...releases.values()].flatMap(gates => [...gates.keys()]))].sort()
  const rows = names.map(name => {
    const steps: string[] = []
    let last: string | undefined
    for (const [version, gates] of releases) {
      const state = gates.get(name) ?? (last && (/ on\b/.test(last) ? 'removed on' : 'removed'))
      if (state !== last) steps.push(`${minorOf(version)} ${state}`)
      last = state
    }
    return `  ${name}: '${steps.join(', ')}'`
  })
  return `// History: every feature gate of upstream, and from which minor version it has which stage, is on by default, is locked, and needs
// other gates. \`npm run releases\` writes this file.

// biome-ignore format: one line for each gate
export const history = {
${rows.join(',\n')}
}
`
}
