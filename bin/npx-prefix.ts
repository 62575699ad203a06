// Makes the commands in hints work when they are pasted. If `npx` or `npm start` started kabuki, it is not on the PATH.

import { wrapText } from '../lib/runtime/std/index.js'

/** A sentence such as "kabuki is up" is no command, so only these words can follow the program's name in a hint. */
const commandNames =
  `up down status dashboard scrape-config kubectl node image controller store member chaos study clock
  trace explore envtest sim run check why demo playground route completion help`.split(/\s+/)

/** A command stands after a backtick, after a label's colon, or at the start of a line. */
const suggestedCommand = new RegExp(`(\`|: +|^ *)kabuki (?=(?:--help|${commandNames.join('|')})(?:[ \`]|$))`, 'gm')

/** Versions of npm quote the program's name in different ways. */
const npmScript = /^['"]?kabuki\b|(kabuki|launcher)\.js up/

/** Without `--no-install`, a command that is pasted in another folder would fetch somebody else's package. */
export const withNpxPrefix = (text: string, script = process.env.npm_lifecycle_script ?? ''): string =>
  npmScript.test(script) ? text.replace(suggestedCommand, '$1npx --no-install kabuki ') : text

/** Wraps text in which commands stand in backticks. They get their prefix first, so that its width counts. */
export function wrapHints(text: string, width: number): string {
  const prefixed = text.replace(/`[^`\n]*`/g, command => withNpxPrefix(command))
  return wrapText(prefixed, width)
}
