// The options of `kabuki explore`.

import { type Command, InvalidArgumentError, Option } from 'commander'
import { getOwn } from '../../../lib/runtime/std/index.js'
import { jobsMax } from '../../../lib/testing/explore/index.js'
import { count, duration, filePath, kubernetesVersion, output, timerMsMax } from '../../arguments.js'
import { type ExploreFlags, exitCodes, runExploration } from './explore.js'

const repeated =
  (read: (text: string) => string) =>
  (text: string, before: readonly string[] = []): readonly string[] => [...before, read(text)]

const filled = (text: string): string => {
  if (text.trim() === '') throw new InvalidArgumentError('a text that is not empty')
  return text
}

function variables(text: string, before: Readonly<Record<string, string>> = {}): Record<string, string> {
  const [, name, value = getOwn(process.env, name ?? '')] = /^([^=\s]+)(?:=(.*))?$/s.exec(text) ?? []
  if (name === undefined) throw new InvalidArgumentError('NAME=VALUE, or the NAME of a variable of yours')
  if (value === undefined) throw new InvalidArgumentError(`a variable that is set, or ${name}=VALUE`)
  return { ...before, [name]: value }
}

const example = `
Example:
  kabuki explore config/samples --crds config/crd --rbac config/rbac -- \\
    ./bin/manager --health-probe-bind-address=127.0.0.1:{port}

In the operator's words, each {port} becomes a free port and {dir} a folder of
its own. Exit codes: 0 passed, 1 findings, 2 no verdict. See docs/reference/explore.md.`

export const define = (command: Command): void =>
  void command
    .usage('[options] <steps> -- <operator...>')
    .argument('[steps]', 'a folder of manifests, applied in the order of their names; manifests; or a JS module', filePath)
    .argument('[operator...]', 'after --: the program and its arguments')
    .optionsGroup('The operator:')
    .option('--crds <path>', 'its CustomResourceDefinitions: a file or a folder; may be repeated', repeated(filePath))
    .option('--rbac <path>', 'its roles; may be repeated; default: it may do anything', repeated(filePath))
    .option(
      '--webhooks <path>',
      'its webhook configurations; may be repeated; default: those in or beside --crds and --rbac',
      repeated(filePath)
    )
    .option('--namespace <name>', 'its own namespace; default: that of its manifests, or default', filled)
    .option('--env <name[=value]>', 'a variable for it, which gets none of yours unasked; may be repeated', variables)
    .option('--no-isolate', 'let it reach servers other than the API, also where Linux could prevent that')
    .optionsGroup('What is played:')
    .option('--for <duration>', 'end after that time; default: when all plans are played', duration(timerMsMax, 1_000))
    .option('--plan <id>', 'play only this plan; * matches anything, none plays without a fault; may be repeated', repeated(filled))
    .option('--list', 'learn, print the ids of the plans, and play none')
    .option('--patience <duration>', 'how long a quiet operator gets to mend a difference; default: 65s', duration(3_600_000, 500))
    .option('--jobs <n>', 'clusters side by side; default: by cores and memory', count(1, jobsMax))
    .addOption(kubernetesVersion())
    .option('--nodes <n>', 'nodes of each cluster; default: 1', count(0, 20))
    .addOption(
      new Option('--runtime <name>', 'what the operator’s pods run, as for `kabuki up`; default: simulated').choices([
        'simulated',
        'stand-in',
        'runc'
      ])
    )
    .optionsGroup('The report:')
    .option('--ignore <pattern>', 'a difference that does not count, such as "Widget * .status.retries"; may be repeated', repeated(filled))
    .option('--accept <file>', 'ids of findings that do not fail it, one on each line', filePath)
    .option('--out <directory>', 'where the log and the trace of each finding go', filePath, '.kabuki/explore')
    .option('--junit <file>', 'write the report as JUnit XML too', filePath)
    .addOption(output())
    .addHelpText('after', example)
    // The usual 1 would say that there are findings.
    .exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? 0 : exitCodes.error))
    .action((_steps, _operator, flags: ExploreFlags) => runExploration(command.args, flags))
