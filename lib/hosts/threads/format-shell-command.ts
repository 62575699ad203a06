// Formats commands that users paste into a shell.

import { quoteForShell, stateFolderName } from '../../runtime/platform/index.js'

export const dataDirDefault = `./${stateFolderName}`

/** Quotes text, if needed, so that the user's shell reads it as a single argument. */
export const quoteShellArg = (text: string): string => quoteForShell(text)

/** Turns `status` into `kabuki status --data-dir '/my data'`. The option is omitted for the default directory. */
export const kabukiCommand = (command: string, dataDir: string): string =>
  dataDir === dataDirDefault ? `kabuki ${command}` : `kabuki ${command} --data-dir ${quoteShellArg(dataDir)}`

/**
 * Adds `--data-dir` to each backticked kabuki command in a message. Without it, the suggested command would address a
 * different cluster.
 */
export const addDataDirToCommands = (text: string, dataDir: string): string =>
  text.replace(/`kabuki ([^`]+)`/g, (whole, command: string) =>
    command.includes('--data-dir') ? whole : `\`${kabukiCommand(command, dataDir)}\``
  )
