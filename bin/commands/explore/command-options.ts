// Defines the options of `kabuki explore`.

import { type Command, InvalidArgumentError, Option } from 'commander'
import { getOwn } from '../../../lib/runtime/std/index.js'
import { jobsMax } from '../../../lib/testing/explore/runner/index.js'
import {
  advanceMsMax,
  durationParser,
  integerParser,
  kubernetesVersionOption,
  outputOption,
  parseFilePath,
  timerMsMax
} from '../../arguments.js'
import { acceptOption, writeAcceptOption } from '../findings.js'
import { type ExploreFlags, runExploration } from './explore.js'

const repeatable =
  (parse: (text: string) => string) =>
  (text: string, previous: readonly string[] = []): readonly string[] => [...previous, parse(text)]

const parseNonEmpty = (text: string): string => {
  if (text.trim() === '') throw new InvalidArgumentError('a value that is not empty')
  return text
}

function parseEnvVariable(text: string, previous: Readonly<Record<string, string>> = {}): Record<string, string> {
  const [, name, value = getOwn(process.env, name ?? '')] = /^([^=\s]+)(?:=(.*))?$/s.exec(text) ?? []
  if (name === undefined) throw new InvalidArgumentError('NAME=VALUE, or the NAME of a variable in your environment')
  if (value === undefined) throw new InvalidArgumentError(`a variable that is set, or ${name}=VALUE`)
  return { ...previous, [name]: value }
}

/** Splits at spaces outside quotes. No shell runs the command, so nothing is expanded. */
function parseCommandLine(text: string): string[] {
  const tokenPattern = /(?:[^\s'"]|'[^']*'|"[^"]*")+/g
  if (parseNonEmpty(text).replace(tokenPattern, '').trim() !== '')
    throw new InvalidArgumentError('a command in which every quote is closed')
  return (text.match(tokenPattern) ?? []).map(token => token.replace(/'([^']*)'|"([^"]*)"/g, '$1$2'))
}

const example = `
kabuki first applies the steps without faults, to learn the right state. It then
runs plans, each of which repeats the steps with one fault or update. A wrong
state raises an alarm, and an alarm that repeats is a finding.

Examples:
  kabuki explore -- ./bin/manager
  kabuki explore config/samples --crds config/crd --rbac config/rbac -- \\
    ./bin/manager --health-probe-bind-address=127.0.0.1:{port}

In the operator's arguments, each {port} becomes a free port and {dir} becomes
a private directory. Exit codes: 0 passed, 1 findings, 2 no verdict.\nSee docs/reference/explore.md.`

export const define = (command: Command): void =>
  void command
    .usage('[options] [steps] -- <operator...>')
    .argument(
      '[steps]',
      'a directory of manifests (applied in name order), manifest files, or a JS module; default: the project’s samples, with its CRDs and roles',
      parseFilePath
    )
    .argument('[operator...]', 'the operator’s command line, after --')
    .optionsGroup('Operator:')
    .option(
      '--crds <path>',
      'a file or directory with its CustomResourceDefinitions; repeatable',
      repeatable(parseFilePath)
    )
    .option(
      '--rbac <path>',
      'a file or directory with its RBAC roles; repeatable; default: full access',
      repeatable(parseFilePath)
    )
    .option(
      '--webhooks <path>',
      'its webhook configurations; repeatable; default: those found in or next to --crds and --rbac',
      repeatable(parseFilePath)
    )
    .option(
      '--values <file>',
      'a values file for a Helm chart among these paths; repeatable',
      repeatable(parseFilePath)
    )
    .option(
      '--namespace <name>',
      'the operator’s namespace; default: the namespace in its manifests, or default',
      parseNonEmpty
    )
    .option(
      '--env <name[=value]>',
      'set an environment variable for the operator, which does not inherit yours; repeatable',
      parseEnvVariable
    )
    .option(
      '--deployment <name>',
      'the Deployment that has the operator’s environment variables, if the manifests have several',
      parseNonEmpty
    )
    .option('--no-deployment', 'neither take variables from its Deployment nor create its Pod')
    .option(
      '--upgrade-from <command>',
      'the whole command line of its old version, in quotes; adds plans that upgrade from it',
      parseCommandLine
    )
    .option(
      '--in-cluster',
      'give the operator a service account token, as in a pod; default: only if it does not connect with $KUBECONFIG'
    )
    .option('--no-isolate', 'let the operator reach servers outside the cluster, even where Linux could block them')
    .option(
      '--clock',
      'skip waits by making a Node operator follow the cluster’s clock; a Go operator must be built with `kabuki clock go-flag`'
    )
    .option('--no-clock', 'keep real time, even for an operator that was built with the clock')
    .optionsGroup('Runs:')
    .option(
      '--for <duration>',
      'stop after this long; default: when all plans have run',
      durationParser(timerMsMax, 1_000)
    )
    .option(
      '--plan <id>',
      'run only this plan (see --list); * is a wildcard, and "none" runs the steps without faults; repeatable',
      repeatable(parseNonEmpty)
    )
    .option(
      '--fields',
      'instead of injecting faults, set, change and remove each field that the CRD’s schema describes'
    )
    .option('--resize', 'add steps that expand the volumes of your custom objects, and scale them up and down')
    .option('--list', 'observe the operator and print the plan ids without running the plans')
    .option(
      '--patience <duration>',
      'how long an idle operator gets to repair a wrong state before that is a finding; default: 65s, or up to 125s with the clock',
      durationParser(3_600_000, 500)
    )
    .option('--no-cache', 'do not reuse or save the runs without faults, which are cached in ~/.cache/kabuki/explore')
    .option(
      '--rest <duration>',
      'how much idle time a "rest" plan skips, to test the timers of an operator that follows the cluster’s clock; default: 1d',
      durationParser(advanceMsMax, 60_000)
    )
    .option(
      '--jobs <n>',
      'number of clusters to run in parallel; default: based on cores and memory',
      integerParser(1, jobsMax)
    )
    .addOption(kubernetesVersionOption())
    .option('--nodes <n>', 'number of nodes in each cluster; default: 1', integerParser(0, 20))
    .addOption(
      new Option('--runtime <name>', 'container runtime for pods, as in `kabuki up`; default: simulated').choices([
        'simulated',
        'stand-in',
        'runc'
      ])
    )
    .optionsGroup('Report:')
    .option(
      '--ignore <pattern>',
      'ignore a difference, such as "Widget * .status.retries"; repeatable',
      repeatable(parseNonEmpty)
    )
    .addOption(acceptOption())
    .addOption(writeAcceptOption())
    .option('--show-unused', 'list the permissions from --rbac that the operator did not use')
    .option('--out <directory>', 'where to save logs, traces and coverage data', parseFilePath, '.kabuki/explore')
    .option('--junit <file>', 'also write the report as JUnit XML', parseFilePath)
    .addOption(outputOption())
    .addHelpText('after', example)
    .action((_steps, _operator, flags: ExploreFlags) => runExploration(command.args, flags))
