// Reads the experiments in `examples/incidents`. The comments at the top of an incident give its title and its
// commands.

import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { checkout } from '../paths.js'

export interface Incident {
  readonly name: string
  readonly title: string
  /** The playground's fragment. It is absent if the incident needs threads. */
  readonly link: string | undefined
  /** The object that its step `why` asks about, such as `pod/db-0`. It is absent if that is a component. */
  readonly subject: string | undefined
}

const folder = join(checkout, 'examples/incidents')

/** Returns the text of each incident and each twin, by its name without `.yaml`. */
export function readIncidentFiles(): Record<string, string> {
  const names = readdirSync(folder).filter(name => name.endsWith('.yaml'))
  return Object.fromEntries(
    names.sort().map(name => [name.replace('.yaml', ''), readFileSync(join(folder, name), 'utf8')])
  )
}

export const listIncidents = (files: Readonly<Record<string, string>>): Incident[] =>
  Object.entries(files)
    .filter(([name]) => !name.endsWith('-fixed'))
    .map(([name, text]) => ({
      name,
      title: /^# (.*?)\r?$/m.exec(text)?.[1] ?? name,
      link: /^# +kabuki playground '(#incident=.*)'/m.exec(text)?.[1],
      subject: /^ +- why: (\w+\/[\w.-]+)\r?$/m.exec(text)?.[1]
    }))
