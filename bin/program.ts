// Creates the root command, and runs it with this process's arguments.

import { Command } from 'commander'
import { restoreCallerEnv } from '../lib/runtime/threads/index.js'
import { define as defineUp } from './commands/up/command-options.js'
import { exitAfterUsage, failOnExit } from './exit-codes.js'
import { addHelpHint, helpLayout } from './format/help.js'
import { formatUsageError, handleOutputErrors, printError, writeError } from './output.js'
import { readVersion } from './version.js'

/** The result has only the subcommand `up`. */
export function createProgram(): Command {
  const program = new Command('kabuki')
    .description(
      'A whole Kubernetes in one process. Start it, use it with kubectl, and break any component on purpose.'
    )
    .version(readVersion())
    .configureOutput({ outputError: text => writeError(formatUsageError(text)) })
    .exitOverride(exitAfterUsage)
    .enablePositionalOptions()
    .configureHelp(helpLayout)
  program.commandsGroup('Run a cluster:')
  defineUp(program.command('up').description('start a cluster and run it until Ctrl-C'))
  return program
}

export async function runProgram(program: Command): Promise<void> {
  restoreCallerEnv()
  addHelpHint(program)
  handleOutputErrors()
  process.once('uncaughtExceptionMonitor', failOnExit)
  try {
    await program.parseAsync()
  } catch (error) {
    failOnExit()
    // Exit even if the failed command left handles open.
    printError(error, () => process.exit())
  }
}
