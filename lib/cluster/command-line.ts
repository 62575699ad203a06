// Formats commands that users paste into a shell.

export const dataDirDefault = './.kabuki'

/** As a POSIX shell reads it: one word, whatever is in it. */
export const shellWord = (text: string): string => (/^[\w@%+=:,./-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`)

/** `status` -> `kabuki status --data-dir '/my data'`; the directory is left out where it goes without saying. */
export const kabukiCommand = (command: string, dataDir: string): string =>
  dataDir === dataDirDefault ? `kabuki ${command}` : `kabuki ${command} --data-dir ${shellWord(dataDir)}`

/** Commands in `backticks` that a cluster names, with the directory by which it was reached: else they would look for another. */
export const located = (text: string, dataDir: string): string =>
  text.replace(/`kabuki ([^`]+)`/g, (whole, command: string) =>
    command.includes('--data-dir') ? whole : `\`${kabukiCommand(command, dataDir)}\``
  )
