// Runs kustomize and `helm template` from the PATH. Neither gets a plugin or a cluster.

import { spawnSync } from 'node:child_process'
import { devNull } from 'node:os'
import { basename, join, relative, sep } from 'node:path'
import { defaultVersion, parseVersion } from '../../../kubernetes/feature-gates/index.js'
import { commandLineOf, findExecutable, quoteForShell } from '../../../runtime/platform/index.js'
import { apisDefinedBy, inInstallOrder, isInstalled, type Manifest, type ObjectLimit, servedApis } from '../index.js'
import { isFolder, parseWithCache, readYamlFile, sourceBytesMax } from './files.js'

export interface ChartOptions {
  /** The files for `helm template --values`. */
  readonly values?: readonly string[] | undefined
  readonly namespace?: string | undefined
  readonly kubernetesVersion?: string | undefined
}

/** The source needs a program that is not installed. */
export class MissingToolError extends Error {}

type Announce = (command: string) => void

const timeoutMs = 120_000
const errorLengthMax = 2_000
const releaseLengthMax = 53
const kustomizeCommands = [
  { tool: 'kubectl', verb: 'kustomize' },
  { tool: 'kustomize', verb: 'build' }
]
/** A kuberc file could add flags that enable plugins. */
const isolation = { KUBECONFIG: devNull, KUBERC: 'off', HELM_NO_PLUGINS: '1', HELM_PLUGINS: devNull }

const findTool = (name: string): string | undefined => findExecutable(name, process.env.PATH ?? '', '.')
const asOperand = (path: string): string => (path.startsWith('-') ? `./${path}` : path)
const formatCommand = (tool: string, words: readonly string[]): string =>
  [tool, ...words].map(word => quoteForShell(word)).join(' ')

/** `shown` is the command line as an error gives it. */
function render(tool: string, words: readonly string[], shown: string): string {
  const { file, args, windowsVerbatimArguments } = commandLineOf([findTool(tool) ?? tool, ...words])
  const options = {
    env: { ...process.env, ...isolation },
    timeout: timeoutMs,
    maxBuffer: sourceBytesMax,
    windowsVerbatimArguments
  }
  const { status, stdout, stderr, error } = spawnSync(file, args, {
    ...options,
    encoding: 'utf8',
    killSignal: 'SIGKILL'
  })
  if (status === 0 && error === undefined) return stdout
  const limits = {
    ETIMEDOUT: `it took more than ${timeoutMs / 1000} s`,
    ENOBUFS: `it printed more than ${sourceBytesMax >> 20} MiB`
  }
  const output = (stderr ?? '')
    .replace(/^# Warning: .*/gm, '')
    .trim()
    .replace(/^error: /i, '')
    .slice(0, errorLengthMax)
  const reason =
    limits[(error as NodeJS.ErrnoException | undefined)?.code as keyof typeof limits] ?? error?.message ?? output
  throw new Error(`\`${shown}\` failed: ${reason || 'it printed no reason'}`)
}

export function renderKustomization(folder: string, announce: Announce, limit?: ObjectLimit): readonly Manifest[] {
  const builder = kustomizeCommands.find(({ tool }) => findTool(tool) !== undefined)
  if (builder === undefined)
    throw new MissingToolError(
      `${folder} is a kustomization, and neither kubectl nor kustomize is on the PATH: install one of them`
    )
  const words = [builder.verb, asOperand(folder)]
  const shown = formatCommand(builder.tool, words)
  announce(shown)
  return parseWithCache(render(builder.tool, words, shown), `the output of kustomize for ${folder}`, limit)
}

/** Returns what `helm install` would create, in its order. The release is named after the chart. */
export function renderChart(
  chart: string,
  options: ChartOptions & { readonly limit?: ObjectLimit | undefined },
  announce: Announce
): Manifest[] {
  if (findTool('helm') === undefined)
    throw new MissingToolError(
      `${chart} is a Helm chart, and helm is not on the PATH: install it, or pass the output of \`helm template --include-crds\``
    )
  const { values = [], namespace = 'default', limit } = options
  const version = parseVersion(options.kubernetesVersion ?? defaultVersion)
  const words = ['template', releaseNameOf(chart), asOperand(chart), '--include-crds', '--namespace', namespace]
  words.push('--kube-version', `${version}.0`)
  for (const file of values) words.push('--values', file)
  // The list of APIs would fill a screen.
  const shown = `${formatCommand('helm', words)} --api-versions ...`
  announce(shown)
  const renderWith = (apis: readonly string[]): Manifest[] =>
    parseChartOutput(chart, render('helm', [...words, '--api-versions', apis.join(',')], shown), limit)
  // Without a cluster, helm knows no kinds. A chart that asks for one would leave out objects, or fall back to a
  // removed API.
  const builtInApis = servedApis(version)
  const rendered = renderWith(builtInApis)
  // `helm install` creates the CRDs in `crds` folders before it asks the cluster for its APIs.
  const definitions = rendered.filter(({ file }) => !relative(chart, file).split(sep).includes('templates'))
  const ownApis = definitions.flatMap(({ object }) => apisDefinedBy(object))
  const manifests = ownApis.length === 0 ? rendered : renderWith([...new Set([...builtInApis, ...ownApis])])
  return [...new Set(inInstallOrder(manifests).flat())]
}

function releaseNameOf(chart: string): string {
  const name = isFolder(chart)
    ? readYamlFile(join(chart, 'Chart.yaml'))[0]?.name
    : basename(chart).replace(/(-v?\d.*)?\.tgz$/, '')
  const words = String(name)
    .toLowerCase()
    .slice(0, releaseLengthMax)
    .match(/[a-z\d]+/g)
  return words?.join('-') ?? 'release'
}

/** Returns the objects that an install creates, each with its template. */
function parseChartOutput(chart: string, output: string, limit: ObjectLimit | undefined): Manifest[] {
  const manifests: Manifest[] = []
  for (const text of output.split(/^---\r?\n(?=# Source: )/m)) {
    const file = join(chart, /^# Source: (?:(?!crds\/)[^/\n]+\/)?(.*)/.exec(text)?.[1] ?? '')
    const parsed = parseWithCache(text, `the output of helm for ${file}`, limit)
    for (const { object } of parsed.filter(isInstalled)) manifests.push({ object, file })
    limit?.requireRoom(manifests.length)
  }
  return manifests
}
