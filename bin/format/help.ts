// Lays out `--help` to fit the terminal, or 80 columns without one, however long a flag is.

import { type Argument, Command, Help, type HelpConfiguration } from 'commander'
import { withNpxPrefix } from '../npx-prefix.js'

const termColumnsMax = 30 // The description of a longer flag starts on the next line.
const indent = 2

const argumentTerm = (argument: Argument): string => {
  const name = `${argument.name()}${argument.variadic ? '...' : ''}`
  return argument.required ? `<${name}>` : `[${name}]`
}

export function addHelpHint(command: Command, commandPath = command.name()): void {
  command.showHelpAfterError(withNpxPrefix(`Run \`${commandPath} --help\` for usage.`))
  for (const sub of command.commands) addHelpHint(sub, `${commandPath} ${sub.name()}`)
}

/** Lists a nested command in the program's own help, before the command `before` and in its group. */
export function listNestedCommand(program: Command, term: string, description: string, before: Command): void {
  const entry = new Command(term).description(description).helpGroup(before.helpGroup())
  program.configureHelp({
    ...helpLayout,
    visibleCommands(command) {
      return Help.prototype.visibleCommands.call(this, command).flatMap(sub => (sub === before ? [entry, sub] : sub))
    }
  })
}

export const helpLayout: HelpConfiguration = {
  // Omit "[options]", which every command has, to leave room for the description.
  subcommandTerm: command => [command.name(), ...command.registeredArguments.map(argumentTerm)].join(' '),
  padWidth: (command, helper) => {
    const terms = [
      ...helper.visibleOptions(command).map(option => helper.optionTerm(option)),
      ...helper.visibleCommands(command).map(sub => helper.subcommandTerm(sub)),
      ...helper.visibleArguments(command).map(argument => helper.argumentTerm(argument))
    ]
    return Math.max(...terms.map(term => term.length).filter(length => length <= termColumnsMax))
  },
  formatItem: (term, termColumns, description, helper) => {
    const margin = ' '.repeat(indent + termColumns + indent)
    const lines = helper.boxWrap(description, (helper.helpWidth ?? 80) - margin.length).split('\n')
    const first = `${' '.repeat(indent)}${term}`
    return term.length > termColumns
      ? [first, ...lines.map(line => margin + line)].join('\n')
      : [first.padEnd(margin.length) + lines[0], ...lines.slice(1).map(line => margin + line)].join('\n').trimEnd()
  }
}
