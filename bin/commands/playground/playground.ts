// `kabuki playground` serves the playground or writes it to a directory. It shows a cluster, a user's system, a simulation or a trace.

import * as path from 'node:path'
import { freePort } from '../../../lib/cluster/index.js'
import { readLink } from '../../../lib/dashboard/playground/index.js'
import { openBrowser } from '../../browser.js'
import { Interruption } from '../../interruption.js'
import { write } from '../../output.js'
import { pageFolder, serveFolder, traceName, writeFolder } from './page-folder.js'

export interface PlaygroundOptions {
  readonly out?: string
  readonly seed?: number
  readonly port: number
  readonly open: boolean
  readonly output: 'text' | 'json'
}

/** `shown` is a trace, a link, or a system's file. Only a system's file can be followed by a link. */
export async function playground(shown: string | undefined, second: string | undefined, options: PlaygroundOptions): Promise<void> {
  const system = shown !== undefined && linkIn(shown) === undefined && /\.[cm]?[jt]s$/.test(shown) ? shown : undefined
  const named = system === undefined ? shown : second
  const link = named === undefined ? undefined : linkIn(named)
  if (second !== undefined && (system === undefined || link === undefined))
    throw new Error(`the second argument must be a link, after a system's .ts or .js file: kabuki playground system.ts '#seed=7'`)
  const trace = link === undefined ? named : undefined
  const place = placeOf(trace, link, options.seed)
  const folder = system === undefined ? pageFolder(trace) : await (await import('./system-page.js')).systemPage(system, link)
  const tell = (data: object, text: string): void => write(options.output === 'json' ? `${JSON.stringify(data, null, 2)}\n` : `${text}\n`)
  if (options.out !== undefined) {
    writeFolder(folder, options.out)
    const directory = path.resolve(options.out)
    return tell(
      { directory, place },
      `${directory} is ready for any web server; open ${place === '' ? 'its index.html' : `index.html${place}`} there`
    )
  }
  const interruption = new Interruption()
  const server = await serveFolder(folder, await freePort('127.0.0.1', options.port))
  const { port } = server.address() as { readonly port: number }
  const page = `http://127.0.0.1:${port}/${place}`
  tell({ page }, `${page}\nPress Ctrl-C to stop.`)
  if (options.open && options.output !== 'json') openBrowser(page)
  if (!interruption.signal.aborted) await new Promise(resolve => interruption.signal.addEventListener('abort', resolve))
  server.closeAllConnections()
  server.close()
  process.exitCode = 0
}

const linkIn = (text: string): string | undefined => /^(?:https?:\/\/[^#]*)?#(.*)$/.exec(text)?.[1]

/** The query or fragment to append to the playground's URL. */
function placeOf(trace: string | undefined, link: string | undefined, seed: number | undefined): string {
  if (seed !== undefined && (trace ?? link) !== undefined) throw new Error('a link or trace already has a seed: remove --seed')
  if (trace !== undefined) return `?trace=${traceName}`
  if (seed !== undefined) return `#seed=${seed}`
  if (link === undefined) return ''
  const read = readLink(link)
  if (typeof read === 'string') throw new Error(read)
  return `#${link}`
}
