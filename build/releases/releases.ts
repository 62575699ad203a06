// Regenerates the tables of upstream's feature gates and API types, and lists what one release changed
// (docs/contributing/releases.md).
//
// Usage: `npm run releases [-- VERSION]`

import { writeFileSync } from 'node:fs'
import { parse } from 'yaml'
import { type KubernetesVersion, kubernetesVersions, parseVersion } from '../../lib/kubernetes/feature-gates/index.js'
import type { ClusterRole } from '../../lib/kubernetes/kinds/index.js'
import { metaModels, namedKinds } from '../schemas/served-kinds.js'
import { apiTableFile, formatApiTable, formatAttributes, typeName } from '../schemas/table-of-go-structs.js'
import { historySource, readGates } from './feature-gates.js'
import { readTypes } from './go-structs.js'
import { readSource } from './upstream-source.js'

const selectedVersion = parseVersion(process.argv[2] ?? 'latest')
const roots = [...namedKinds.flatMap(({ schemaName }) => [schemaName, `${schemaName}List`]), ...metaModels].map(
  typeName
)
const gates = new Map(kubernetesVersions.map(version => [version, readGates(version)]))
const types = new Map(kubernetesVersions.map(version => [version, readTypes(version, roots)]))
writeFileSync(
  new URL('../../../lib/kubernetes/feature-gates/upstream-gate-history.ts', import.meta.url),
  historySource(gates)
)
writeFileSync(apiTableFile, formatApiTable(types))

const readKubernetesFile = (version: KubernetesVersion, path: string): string =>
  readSource(version, `k8s.io/kubernetes/${path}`)

const topics: Readonly<Record<string, (version: KubernetesVersion) => readonly string[]>> = {
  'Gates that are on by default': version =>
    [...(gates.get(version) ?? [])].flatMap(([name, state]) => (/ on\b/.test(state) ? name : [])),
  'Stable resources': version =>
    Object.keys(JSON.parse(readKubernetesFile(version, 'api/openapi-spec/swagger.json')).paths).filter(path =>
      /\/v\d\/(?!watch).*\{name\}/.test(path)
    ),
  'Types and fields': version =>
    [...(types.get(version) ?? [])].flatMap(([name, { attributes, fields }]) => [
      name + formatAttributes(attributes),
      ...[...fields].map(([field, fieldAttributes]) => `${name}.${field}${formatAttributes(fieldAttributes)}`)
    ]),
  'Rules of default roles': version =>
    ['cluster-roles', 'controller-roles', 'namespace-roles']
      .flatMap(
        file =>
          parse(readKubernetesFile(version, `plugin/pkg/auth/authorizer/rbac/bootstrappolicy/testdata/${file}.yaml`))
            .items as ClusterRole[]
      )
      .flatMap(({ metadata, rules }) => (rules ?? []).map(rule => `${metadata.name} ${Object.values(rule).join(' ')}`)),
  'Admission plugins': version =>
    readKubernetesFile(version, 'pkg/kubeapiserver/options/plugins.go').match(/\w+(?=\.PluginName,)/g) ?? [],
  Controllers: version =>
    readKubernetesFile(version, 'cmd/kube-controller-manager/names/controller_names.go').match(/(?<= = ")[\w-]+/g) ??
    [],
  'Conformance specs': version =>
    (parse(readKubernetesFile(version, 'test/conformance/testdata/conformance.yaml')) as { codename: string }[]).map(
      ({ codename }) => codename
    )
}

const before = kubernetesVersions[kubernetesVersions.indexOf(selectedVersion) - 1] ?? selectedVersion
for (const [topic, read] of Object.entries(topics)) {
  const [old, now] = [new Set(read(before)), new Set(read(selectedVersion))]
  const changed = [...old, ...now].filter(line => old.has(line) !== now.has(line)).sort()
  console.log(
    [
      `${topic}, from ${before} to ${selectedVersion}:`,
      ...changed.map(line => `${now.has(line) ? '+' : '-'} ${line}`),
      ''
    ].join('\n')
  )
}
