// Defines the subcommands of `kabuki chaos`: one for each fault in the catalogue, plus `list` and `run`.

import { Argument, type Command, InvalidArgumentError, Option } from 'commander'
import {
  camelCase,
  catalogue,
  defaultOf,
  FaultError,
  type FaultKind,
  type FaultOption,
  faultOptionsOf,
  formatOption,
  readFault,
  readOption,
  targetParametersOf
} from '../../../lib/faults/index.js'
import { dataDirOption, durationParser, isInvoked, outputOption } from '../../arguments.js'

export async function define(chaos: Command): Promise<void> {
  chaos
    .command('list')
    .description('list the possible targets and the active faults')
    .addOption(dataDirOption())
    .addOption(outputOption())
    .action(async options => (await import('./list.js')).list(options))
  for (const kind of catalogue) defineFault(chaos.command(kind.name).description(kind.summary), kind)
  const run = chaos
    .command('run')
    .description('test manifests against common failures, run an experiment, or inject random faults')
  if (isInvoked('run')) (await import('./run-command-options.js')).define(run)
}

function defineFault(command: Command, kind: FaultKind): void {
  for (const { name, help, isRequired, choices } of targetParametersOf(kind)) {
    const argument = new Argument(isRequired ? `<${name}>` : `[${name}]`, help)
    command.addArgument(choices === undefined ? argument : argument.choices(choices))
  }
  const options = Object.entries(faultOptionsOf(kind))
  const limitFlag = options.some(([, { flag }]) => flag === 'timeout') ? 'wait-timeout' : 'timeout'
  for (const option of [
    ...options.map(([, option]) => flagOf(option)),
    ...waitOptions(limitFlag),
    dataDirOption(),
    outputOption()
  ])
    command.addOption(option)
  command.action(async () => {
    const fields = Object.fromEntries(
      options.map(([field, { flag }]) => [field, command.getOptionValue(camelCase(flag))])
    )
    const fault = readFault({ action: kind.name, targets: command.args, ...fields })
    command.setOptionValue('timeout', command.getOptionValue(camelCase(limitFlag)))
    await (await import('./chaos.js')).chaos(fault, command.opts(), limitFlag)
  })
}

/** `limitFlag` is `timeout`, unless the fault has an option of that name. */
const waitOptions = (limitFlag: string): Option[] => [
  new Option('--wait', 'report the effects until the cluster recovers; exit with 1 if it does not recover in time'),
  new Option(`--${limitFlag} <duration>`, 'time limit for --wait, up to 1h; default: 1m more than --for').argParser(
    durationParser(3_600_000)
  )
]

function flagOf(option: FaultOption): Option {
  if (option.type === 'flag') return new Option(`--${option.flag}`, option.help)
  const placeholders = {
    duration: 'duration',
    integer: 'n',
    number: 'number',
    share: 'share',
    choice: 'word',
    text: 'name'
  }
  const flag = new Option(
    `--${option.flag} <${option.type === 'other' ? option.placeholder : placeholders[option.type]}>`,
    option.help
  )
  const defaultValue = defaultOf(option)
  if (defaultValue !== undefined) flag.default(defaultValue, formatOption(option, defaultValue))
  flag.makeOptionMandatory(option.isRequired === true)
  if (option.type === 'choice') return flag.choices(option.choices)
  return flag.argParser(text => {
    try {
      return readOption(option, text)
    } catch (error) {
      throw error instanceof FaultError ? new InvalidArgumentError(error.message) : error
    }
  })
}
