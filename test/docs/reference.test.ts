// Checks that the reference pages match the code's commands, flags, `startCluster` options, annotations and environment
// variables.

import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import { readStartOptions } from '../../bin/commands/up/start-cluster-options.js'
import { camelCase, catalogue } from '../../lib/faults/index.js'
import { versionVariable } from '../../lib/kubernetes/feature-gates/index.js'
import { defaultClusterConfig } from '../../lib/kubernetes/topology/index.js'
import { RunningCluster } from '../../lib/testing/start-cluster.js'
import { testdir } from '../support/testdir.js'
import { effectsTable } from '../unit/faults/effects/record-and-tabulate-outcomes.js'
import { commandsPage } from './generate-command-reference.js'
import { experimentSchema } from './generate-experiment-schema.js'

const isRecording = process.env.KABUKI_RECORD === '1' || process.argv.includes('--record')

const read = (path: string): string => readFileSync(path, 'utf8')
const sorted = (names: Iterable<string>): string[] => [...new Set(names)].sort()
const captures = (text: string, pattern: RegExp): string[] => [...text.matchAll(pattern)].map(match => match[1])
const codeIn = (text: string): string[] => captures(text, /`([^`]+)`/g)

/** Returns the cells of the table rows under a heading. Rows without a code span are left out. */
function rowsOf(page: string, heading: string): string[][] {
  const sections = page.split(/^## /m).filter(section => section.startsWith(heading))
  const rows = captures(sections.join('\n'), /^\|(.*`.*)\|$/gm)
  return rows.map(row => row.split('|').map(cell => cell.trim()))
}

/** Returns the concatenated sources in these folders, without comment lines. */
function sourcesOf(...folders: string[]): string {
  const files = folders.flatMap(folder =>
    readdirSync(folder, { recursive: true, encoding: 'utf8' }).map(name => join(folder, name))
  )
  return files
    .filter(file => file.endsWith('.ts'))
    .map(read)
    .join('\n')
    .replace(/^ *(\/\/|\/?\*\*? ).*$/gm, '')
}

t.test('docs/reference/commands.md matches the command definitions', async t => {
  const page = await commandsPage()
  if (isRecording) writeFileSync('docs/reference/commands.md', page)
  t.equal(read('docs/reference/commands.md'), page, 'the page is up to date; `npm run docs` regenerates it')
  for (const flag of ['--twice', '--history', '--oidc-ca-file'])
    t.ok(page.includes(`\`${flag} `), `the lazily loaded or hidden flag ${flag} is documented`)
  t.equal(page.split('`--pick ').length, 2, 'a flag that every fault has is described once')
})

t.test('docs/reference/experiment.schema.json matches the faults and cluster options', async t => {
  const file = 'docs/reference/experiment.schema.json'
  if (isRecording) writeFileSync(file, experimentSchema())
  t.equal(read(file), experimentSchema(), 'the schema is up to date; `npm run docs` regenerates it')
})

t.test('docs/reference/faults.md shows the observed effects of faults', async t => {
  const page = read('docs/reference/faults.md').replace(/^\|Fault\|Target\|.*(\n\|.*)*/m, effectsTable)
  if (isRecording) writeFileSync('docs/reference/faults.md', page)
  t.ok(
    read('docs/reference/faults.md').includes(effectsTable()),
    'the page is up to date; `npm run docs` regenerates it'
  )
})

// startCluster ---------------------------------------------------------------------------------------

const startClusterPage = read('docs/reference/start-cluster.md')

t.test(
  'docs/reference/start-cluster.md has every option of startCluster, with its default and a flag that exists',
  async t => {
    const source = read('lib/testing/start-cluster.ts')
    const declaredOptions = captures(/^export interface StartOptions .*?^}/ms.exec(source)[0], /^ {2}readonly (\w+)/gm)
    const historyMs = Number(/historyDefaultMs = ([\d_]+)/.exec(source)[1].replaceAll('_', ''))
    // Parsing flags lists disabled settings explicitly, which is equivalent to omitting them.
    const defaultOptions = {
      ...defaultClusterConfig,
      ...(await readStartOptions({ historyMs })),
      settings: defaultClusterConfig.settings
    }
    const { exportedNodes: _, ...configOptions } = defaultClusterConfig // Only an export sets it.
    const defaults = [...declaredOptions, ...Object.keys(configOptions)].map(name => [
      name,
      JSON.stringify(defaultOptions[name]) ?? '-'
    ])
    const rows = rowsOf(startClusterPage, 'Options').map(row => row.map(cell => cell.replaceAll('`', '')))
    // The controller manager's options are unset by default, and the page only names them.
    const [, managerSection] = /^### Controller manager$(.*?)^#/ms.exec(startClusterPage)
    const managerOptions = captures(managerSection, /`(\w+)`/g).map(name => [name, '-'])
    const documented = [...rows.map(row => row.slice(0, 2)), ...managerOptions]
    t.strictSame(Object.fromEntries(documented), Object.fromEntries(defaults))
    const flags = rowsOf(read('docs/reference/commands.md'), 'kabuki up\n').map(([flag]) => /--[\w-]+/.exec(flag)[0])
    const namedFlags = rows.map(([, , cell]) => cell).filter(cell => cell.startsWith('--'))
    const unknownFlags = namedFlags.filter(flag => !['--data-dir', ...flags].includes(flag))
    t.strictSame(unknownFlags, [])
  }
)

t.test('docs/reference/start-cluster.md has every member of the cluster and of its client', async t => {
  const user = { 'client-certificate-data': '', 'client-key-data': '' }
  const config = {
    clusters: [{ cluster: { server: 'https://127.0.0.1:1', 'certificate-authority-data': '' } }],
    users: [{ user }]
  }
  const cluster = new RunningCluster({ kubeconfig: join(testdir(t, { config: JSON.stringify(config) }), 'config') })
  const methodsOf = (object: object) =>
    Object.getOwnPropertyNames(Object.getPrototypeOf(object)).filter(name => name !== 'constructor')
  const fields = Object.keys(cluster).flatMap(name =>
    ['chaos', 'clock', 'images', 'nodes'].includes(name)
      ? Object.keys(cluster[name]).map(inner => `${name}.${inner}`)
      : name
  )
  const documentedIn = (heading: string) =>
    sorted(rowsOf(startClusterPage, heading).flatMap(([cell]) => captures(cell, /`([\w.]+)[^`]*`/g)))
  // A single row documents the methods of all faults.
  const faultMethods = catalogue.map(({ name }) => `chaos.${camelCase(name)}`)
  const folded = (names: string[]) => sorted(names.map(name => (faultMethods.includes(name) ? 'chaos.FAULT' : name)))
  t.strictSame(folded(documentedIn('The cluster')), folded([...fields, ...methodsOf(cluster)]))
  t.strictSame(documentedIn('The client'), sorted(methodsOf(cluster.client)))
})

// Annotations and variables --------------------------------------------------------------------------

const annotations = read('docs/reference/annotations.md')

/** Names that look like annotations or labels of an object, but are not. */
const notAnnotations = {
  'API groups and their resources':
    /\/v\d|^(apiextensions|apiregistration|apiserver\.config|authentication|meta|metrics|registry)\.k8s\.io/,
  'annotations of audit events': /^(apiserver|audit|authorization|.*\.admission)\.k8s\.io/,
  'what is known of a user or told to a driver': /^(authentication\.kubernetes|csi\.storage\.k8s)\.io/,
  'annotations of images': /^(io\.containerd|org\.opencontainers|vnd\.docker)\./,
  finalizers: /-(protection|finalizer)$/,
  taints: /^node(\.cloudprovider)?\.kubernetes\.io\/(?!instance-type)/,
  'types of Secrets': /\/(basic-auth|ssh-auth|dockercfg|dockerconfigjson|tls|token|service-account-token)$/,
  signers: /^kubernetes\.io\/(kube-apiserver-.*|kubelet-serving|legacy-unknown)$/,
  'controllers, provisioners and an image':
    /\/(ingress|ingress-nginx|job-controller|csi|no-provisioner|minikube-hostpath|faulty|any)$/,
  'prefixes of resources': /^kubernetes\.io\/$|^deviceclass\./
}

t.test('docs/reference/annotations.md has the annotations and labels of the source, and no others', async t => {
  const source = sourcesOf('lib/kubernetes', 'lib/containers', 'lib/tools/chaos', 'lib/tools/exports', 'actors')
  const inSource = [
    ...captures(source, /['`]((?:\w[\w.-]*\.)?(?:kubernetes\.io|k8s\.io|kabuki\.dev|cert-manager\.io)\/[\w.-]*)/g),
    ...captures(source, /(?:const \w*(?:[aA]nnotation|Label) = |(?:annotations|labels)\?\.\[)'([\w.-]+)'/g)
  ].filter(name => !Object.values(notAnnotations).some(pattern => pattern.test(name)))
  // The names are in the first column, except in two-column tables, where they are in the second.
  const rows = ["kabuki's", "Kubernetes'"].flatMap(heading => rowsOf(annotations, heading))
  const onPage = rows.flatMap(row => codeIn(row.length === 2 ? row[1].split(': ')[0] : row[0]))
  const covers = (documented: string, name: string) =>
    documented.endsWith('*') ? name.startsWith(documented.slice(0, -1)) : name === documented
  t.strictSame(
    sorted(inSource.filter(name => !onPage.some(documented => covers(documented, name)))),
    [],
    'every name in the source is documented'
  )
  t.strictSame(
    sorted(onPage.filter(documented => !inSource.some(name => covers(documented, name)))),
    [],
    'every documented name is in the source'
  )
})

t.test('docs/reference/annotations.md lists exactly the environment variables that the source uses', async t => {
  // The stand-ins are excluded, because their `process.env` is the container's environment.
  const source = sourcesOf(
    'bin',
    'lib/runtime',
    'lib/io',
    'lib/hosts/threads',
    'lib/testing',
    'lib/containers/registry',
    'lib/containers/image-store'
  )
  const inSource = [
    versionVariable,
    ...captures(source, /\b(?:env|environment)\.([A-Z]\w+|npm_\w+)/g),
    ...captures(source, /\{([^{}]*)\} = (?:\w+\.)?env(?:ironment)?\b/g).flatMap(names =>
      captures(names, /\b([A-Z][A-Z\d_]+)\b/g)
    )
  ]
  /**
   * Variables that the patterns above miss, because they are read indirectly or set for other programs. Each maps to
   * text that shows its use in the source.
   */
  const indirect = {
    HOME: 'os.homedir()',
    TMPDIR: 'os.tmpdir()',
    PATH: '$PATH',
    KUBECONFIG: 'KUBECONFIG:',
    HTTPS_PROXY: "'HTTPS_PROXY'",
    HTTP_PROXY: "'HTTP_PROXY'",
    MALLOC_TRIM_THRESHOLD_: 'launchEnv('
  }
  inSource.push(...Object.keys(indirect).filter(name => source.includes(indirect[name])))
  t.strictSame(sorted(rowsOf(annotations, 'Environment').flatMap(([cell]) => codeIn(cell))), sorted(inSource))
})
