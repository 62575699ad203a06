// Defines the options of `kabuki chaos run`.

import { fstatSync } from 'node:fs'
import { type Command, InvalidArgumentError, Option } from 'commander'
import { readFaultNames } from '../../../lib/faults/index.js'
import { parseQuantity } from '../../../lib/kubernetes/object/index.js'
import { parseDuration } from '../../../lib/runtime/std/index.js'
import { readProbeFlag } from '../../../lib/tools/chaos/experiment/index.js'
import { holdsManifests, isOptIn, type LiveProbe, liveFaultKinds } from '../../../lib/tools/chaos/runner/index.js'
import { type Scenario, scenarios } from '../../../lib/tools/chaos/scenarios/index.js'
import { isExport } from '../../../lib/tools/exports/node/index.js'
import { dataDirOption, durationOption, integerParser, outputOption, parseFilePath } from '../../arguments.js'
import { writeError } from '../../output.js'
import { acceptOption, writeAcceptOption } from '../findings.js'
import { type ChaosRunOptions, chaosRun } from './run.js'
import type { ScenarioOptions } from './scenarios.js'

const parseFaultKinds = (text: string): readonly string[] =>
  readFaultNames(text, {
    faults: liveFaultKinds,
    hasPods: true,
    unsupportedReason: name => `only \`kabuki sim\` supports ${name}`
  })

const scenarioNames = scenarios.map(({ name }) => name).join(', ')

function parseScenarios(text: string, previous: readonly Scenario[] = []): readonly Scenario[] {
  const names = text
    .toLowerCase()
    .split(',')
    .map(name => name.trim())
  if (!names.every(name => scenarios.some(scenario => scenario.name === name)))
    throw new InvalidArgumentError(`some of ${scenarioNames}`)
  return scenarios.filter(scenario => names.includes(scenario.name) || previous.includes(scenario))
}

function parseNamespace(text: string): string {
  if (!/^[a-z\d]([-a-z\d]{0,61}[a-z\d])?$/.test(text))
    throw new InvalidArgumentError('lower-case letters, digits and dashes')
  return text
}

function parseCapacity(text: string): Record<string, string> {
  const pairs = text.split(',').map(pair => pair.trim().split('='))
  const isValid = ([name = '', amount = '', extra]: readonly string[]): boolean =>
    /^(cpu|memory|pods|ephemeral-storage|hugepages-\w+|[a-z\d.-]+\/[\w.-]+)$/.test(name) &&
    /^\d/.test(amount) &&
    parseQuantity(amount).ok &&
    extra === undefined
  if (!pairs.every(isValid)) throw new InvalidArgumentError('resources and their amounts, such as cpu=4,memory=8Gi')
  return Object.fromEntries(pairs)
}

function parseListenAfter(text: string): number {
  const ms = parseDuration(text)
  if (ms === undefined || ms > listenAfterMsMax) throw new InvalidArgumentError('a duration from 0s to 10m')
  return ms
}

const listenAfterMsMax = 600_000
const nodesMax = 36
const jobsMax = 64
const probesMax = 8

function parseProbe(text: string, previous: readonly LiveProbe[] = []): readonly LiveProbe[] {
  const probe = readProbeFlag(text)
  if (typeof probe === 'string') throw new InvalidArgumentError(probe)
  if (previous.length >= probesMax) throw new InvalidArgumentError(`at most ${probesMax} probes`)
  return [...previous, probe]
}

const addScenarioOptions = (command: Command): Command =>
  command
    .argument(
      '[files...]',
      'manifests to test in the standard scenarios (files, folders, kustomizations, Helm charts, or - for standard input), an export of a cluster with its Nodes, or one experiment; without any, inject random faults',
      (text: string, previous: readonly string[] = []) => [...previous, text === '-' ? text : parseFilePath(text)]
    )
    .optionsGroup('Testing manifests or an export (kabuki chaos run deploy/):')
    .option('-n, --namespace <name>', 'the namespace of a chart, and of objects that name none', parseNamespace)
    .option(
      '--scenarios <list>',
      `comma-separated scenarios to run: ${scenarioNames}; default: all, or zone-dies, node-lost and drain for an export`,
      parseScenarios
    )
    .option(
      '--workload <file>',
      'check data in the scenarios with this workload (docs/reference/scenarios.md)',
      parseFilePath
    )
    .option('--verbose', 'print the table of the scenarios, and the details of every finding')
    .option('--save <directory>', 'save the scenarios as experiment files', parseFilePath)
    .addOption(
      new Option(
        '--runtime <name>',
        'run the scenarios in a live cluster, with imitated (stand-in) or real (runc) containers'
      ).choices(['stand-in', 'runc'])
    )
    .option(
      '--nodes <n>',
      'number of nodes in the scenarios; default: 3, or what the manifests need',
      integerParser(2, nodesMax)
    )
    .option('--zones <n>', 'number of zones in the scenarios; default: 3', integerParser(1, nodesMax))
    .option(
      '--node-capacity <list>',
      'the resources of each node, such as cpu=4,memory=8Gi; default: enough for the manifests',
      parseCapacity
    )
    .option(
      '--listen-after <duration>',
      'how long a simulated container takes to listen; default: 3s; implies --sim',
      parseListenAfter
    )
    .option('--no-placeholders', 'do not supply the objects and node labels that the manifests expect')
    .option('--patches', 'try a patch for each finding; this is the default without --workload and --runtime runc')
    .option('--no-patches', 'do not try patches')
    .addOption(
      new Option('--default-storage-class <name>', 'the scenarios’ default StorageClass').choices([
        'standard',
        'faulty'
      ])
    )
    .option(
      '--jobs <n>',
      'number of scenarios to run at once; default: based on idle cores and memory',
      integerParser(1, jobsMax)
    )

export const define = (command: Command): void =>
  void addScenarioOptions(command)
    .optionsGroup('Running an experiment (kabuki chaos run experiment.yaml):')
    .option(
      '--allow-host-access',
      'let the experiment’s `cluster` use this machine’s files and ports, and outside addresses'
    )
    .option(
      '--trace <file>',
      'write the experiment’s trace for `kabuki playground`; a .gz file is compressed',
      parseFilePath
    )
    .optionsGroup('Injecting random faults (kabuki chaos run):')
    .option('--check', 'send API requests during the run, and check the API’s guarantees; this is the default')
    .option('--no-check', 'send no API requests, and check only your workloads and probes')
    .option(
      '--faults <list>',
      `comma-separated faults to inject: ${liveFaultKinds.join(', ')}; default: all but ${liveFaultKinds.filter(isOptIn).join(' and ')}`,
      parseFaultKinds
    )
    .optionsGroup('Manifests and experiments:')
    .option(
      '--sim',
      'run in the simulator, where the same seed gives the same run; the default for manifests with images that have no stand-in'
    )
    .option(
      '--values <file>',
      'a values file for a Helm chart; repeatable',
      (text, previous: readonly string[] = []) => [...previous, parseFilePath(text)]
    )
    .option('--html <file>', 'write a page that plots latency and failures', parseFilePath)
    .option('--junit <file>', 'write the report as JUnit XML', parseFilePath)
    .optionsGroup('Manifests and random faults:')
    .addOption(
      durationOption(
        '--for <duration>',
        'how long to inject random faults; if given with manifests, how long each node or DNS fault lasts',
        60_000
      )
    )
    .option(
      '--probe <service>',
      'call service/NAME[.NAMESPACE][:PORT][/PATH] continuously and report its outages; also takes an experiment’s probe as a YAML map; repeatable',
      parseProbe
    )
    .optionsGroup('Experiments and random faults:')
    .addOption(dataDirOption())
    .optionsGroup('All three:')
    .option(
      '--seed <n>',
      'seed for the random choices; it does not control thread timing',
      integerParser(0, 2 ** 32 - 1)
    )
    .addOption(acceptOption())
    .addOption(writeAcceptOption())
    .option(
      '--out <directory>',
      'where a failure leaves its events, history and trace; default: .kabuki/chaos',
      parseFilePath
    )
    .option(
      '--container-output',
      'quote what containers print, and save their logs after a failure; this can reveal Secrets'
    )
    .option(
      '--history <directory>',
      'where to save the history of the API requests or of a workload; default: saved only after a failure',
      parseFilePath
    )
    .addOption(
      new Option(
        '--keep',
        'leave the cluster running; with scenarios, keep the first one that does not pass'
      ).conflicts('sim')
    )
    .addOption(outputOption())
    .helpOption('-h, --help', 'show this help')
    .action((files: readonly string[], options: ChaosRunOptions & ScenarioOptions) => run(command, files, options))

const fileOptions = ['html', 'junit', 'values', 'sim', 'history']
/** Each kind of run rejects the options that only the other kinds list. */
const optionsByKind = {
  random: ['for', 'check', 'faults', 'probe', 'history', 'dataDir'],
  experiment: [...fileOptions, 'trace', 'allowHostAccess', 'dataDir'],
  manifests: [
    ...fileOptions,
    'for',
    'probe',
    'scenarios',
    'workload',
    'save',
    'verbose',
    'runtime',
    'nodes',
    ...['zones', 'nodeCapacity', 'listenAfter', 'placeholders', 'patches'],
    'defaultStorageClass',
    'jobs',
    'namespace'
  ],
  export: ['html', 'junit', 'sim', 'scenarios', 'save', 'verbose', 'jobs', 'patches']
}
type RunKind = keyof typeof optionsByKind

async function run(
  command: Command,
  files: readonly string[],
  options: ChaosRunOptions & ScenarioOptions
): Promise<void> {
  const isGiven = (name: string): boolean => command.getOptionValueSource(name) === 'cli'
  const kind = kindOf(files, isGiven)
  const misplaced = findMisplacedOption(kind, options, isGiven)
  if (misplaced !== undefined)
    throw new Error(`--${misplaced.replace(/[A-Z]/g, '-$&').toLowerCase()} ${describeMisplacement(kind, misplaced)}`)
  if (kind === 'experiment') return (await import('./experiment.js')).runExperiment(files[0] as string, options)
  if (kind === 'export') return (await import('./export.js')).testExport(files, options)
  if (kind === 'manifests')
    return (await import('./scenarios.js')).testManifests(files, {
      ...options,
      ...(isGiven('for') && { faultMs: options.for })
    })
  if (!optionsByKind.random.some(isGiven) && fstatSync(0).isFIFO())
    writeError('injecting random faults; to test piped manifests, use `kabuki chaos run -`\n')
  return chaosRun(options)
}

function findMisplacedOption(
  kind: RunKind,
  options: ScenarioOptions,
  isGiven: (option: string) => boolean
): string | undefined {
  const ofOtherKinds = Object.values(optionsByKind)
    .flat()
    .find(name => isGiven(name) && !optionsByKind[kind].includes(name))
  if (kind !== 'export') return ofOtherKinds
  // Its runs try no patches, and have neither a cluster that could be kept nor containers that print.
  return ofOtherKinds ?? (['patches', 'keep', 'containerOutput'] as const).find(name => options[name] === true)
}

/** If a file cannot be read, the options decide which kind of run reports that. */
function kindOf(files: readonly string[], isGiven: (option: string) => boolean): RunKind {
  const [file, ...others] = files
  if (file === undefined) return 'random'
  const hasScenarioOption = optionsByKind.manifests.some(name => isGiven(name) && !fileOptions.includes(name))
  const hasManifests = others.length > 0 || holdsManifests(file)
  if (hasManifests !== false && isExport(files)) return 'export'
  return (hasManifests ?? hasScenarioOption) ? 'manifests' : 'experiment'
}

function describeMisplacement(kind: RunKind, option: string): string {
  if (kind === 'export')
    return 'does not apply to an export, which runs in the simulator as it is: write the runs out with --save and edit those files, or remove the Nodes to test manifests'
  if (kind === 'experiment') return 'cannot be used with an experiment file, which defines its own faults and checks'
  if (kind === 'manifests')
    return 'does not apply to the standard scenarios: to change them, write them out with --save and edit those files'
  if (option !== 'values' && optionsByKind.experiment.includes(option))
    return 'only applies to an experiment: pass an experiment file'
  return 'only applies to manifests: pass a file, a folder, or - for standard input'
}
