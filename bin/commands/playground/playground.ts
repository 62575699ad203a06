// `kabuki playground` serves the playground or writes it to a directory. It shows a cluster, a user's system, a
// simulation or a trace.

import { readFileSync, statSync } from 'node:fs'
import * as path from 'node:path'
import { freePort } from '../../../lib/hosts/threads/index.js'
import { openBrowser } from '../../../lib/runtime/platform/index.js'
import { fileBytesMax } from '../../../lib/tools/chaos/experiment/index.js'
import { formatLink, readLink, servedRunFile } from '../../../lib/tools/dashboard/playground/index.js'
import { Interruption } from '../../interrupt-signals.js'
import { write, writeJson } from '../../output.js'
import { serveSite } from './site-server.js'
import { playgroundSite, type SiteFile, traceName, writeSite } from './static-site.js'

export interface PlaygroundOptions {
  readonly out?: string
  readonly seed?: number
  readonly variant?: number
  readonly without?: readonly string[]
  readonly port: number
  readonly open: boolean
  readonly output: 'text' | 'json'
}

/**
 * `source` is a trace, a link, an experiment or a system's file. The last two can be followed by a link, and a trace
 * by a time.
 */
export async function playground(
  source: string | undefined,
  linkArgument: string | undefined,
  options: PlaygroundOptions
): Promise<void> {
  if (source !== undefined && extractLink(source) === undefined && isExperiment(source))
    return openExperiment(source, linkArgument, options)
  if (options.variant !== undefined) throw new Error('--variant applies only to the file of a study')
  if (options.without !== undefined) throw new Error('--without applies only to the file of an experiment')
  const system =
    source !== undefined && extractLink(source) === undefined && /\.[cm]?[jt]s$/.test(source) ? source : undefined
  const traceOrLink = system === undefined ? source : linkArgument
  const link = traceOrLink === undefined ? undefined : extractLink(traceOrLink)
  const moment =
    system === undefined && link === undefined && /^#at=\d+(\.\d+)?$/.test(linkArgument ?? '')
      ? linkArgument
      : undefined
  if (linkArgument !== moment && (system === undefined || link === undefined))
    throw new Error(
      `the second argument must be a link, after a system's .ts or .js file: kabuki playground system.ts '#seed=7'; after a trace, it can be '#at=MS'`
    )
  const trace = link === undefined ? traceOrLink : undefined
  const urlSuffix = urlSuffixOf(trace, link, options.seed) + (moment ?? '')
  const site =
    system === undefined
      ? playgroundSite(trace)
      : await (await import('./user-actors-site.js')).systemSite(system, link)
  return publish(site, urlSuffix, options)
}

async function openExperiment(
  file: string,
  linkArgument: string | undefined,
  options: PlaygroundOptions
): Promise<void> {
  const run = await (await import('./study-run.js')).prepareRun(file, options)
  if ('trace' in run) {
    const { seed: _seed, variant: _variant, without: _without, ...others } = options
    return playground(run.trace, linkArgument ?? `#at=${run.atMs}`, others)
  }
  const site = new Map([...playgroundSite(), [servedRunFile, { text: JSON.stringify(run) }]])
  const start = formatLink({ experiment: run.name, seed: run.seed, deeds: [] })
  const given = linkArgument === undefined ? start : extractLink(linkArgument)
  const link = given?.startsWith('at=') === true ? `${start}&${given}` : given
  const parsed = readLink(link ?? '')
  if (typeof parsed === 'string') throw new Error(parsed)
  if (!('experiment' in parsed) || parsed.experiment !== run.name)
    throw new Error(`the second argument must be '#at=MS', or a link to this run, which begins with '#${start}'`)
  return publish(site, `#${link}`, options)
}

async function publish(
  site: ReadonlyMap<string, SiteFile>,
  urlSuffix: string,
  options: PlaygroundOptions
): Promise<void> {
  const print = (data: object, text: string): void => (options.output === 'json' ? writeJson(data) : write(`${text}\n`))
  if (options.out !== undefined) {
    await writeSite(site, options.out)
    const directory = path.resolve(options.out)
    return print(
      { directory, place: urlSuffix },
      `${directory} is ready for any web server; open ${urlSuffix === '' ? 'its index.html' : `index.html${urlSuffix}`} there`
    )
  }
  const interruption = new Interruption()
  const { server, url, ticketUrl } = await serveSite(site, await freePort('127.0.0.1', options.port))
  const page = url + urlSuffix
  print({ page }, `${page}\nPress Ctrl-C to stop.`)
  if (options.open && options.output !== 'json') void openBrowser(ticketUrl + urlSuffix)
  if (!interruption.signal.aborted) await new Promise(resolve => interruption.signal.addEventListener('abort', resolve))
  server.closeAllConnections()
  server.close()
  process.exitCode = 0
}

/** A trace can have any name, and has one JSON object in each line. */
function isExperiment(file: string): boolean {
  if (/\.ya?ml$/i.test(file)) return true
  return /\.json$/i.test(file) && statSync(file).size <= fileBytesMax && !/^\{"what":/.test(readFileSync(file, 'utf8'))
}

const extractLink = (text: string): string | undefined => /^(?:https?:\/\/[^#]*)?#(.*)$/.exec(text)?.[1]

/** The query or fragment to append to the playground's URL. */
function urlSuffixOf(trace: string | undefined, link: string | undefined, seed: number | undefined): string {
  if (seed !== undefined && (trace ?? link) !== undefined)
    throw new Error('a link or trace already has a seed: remove --seed')
  if (trace !== undefined) return `?trace=${traceName}`
  if (seed !== undefined) return `#seed=${seed}`
  if (link === undefined) return ''
  const parsed = readLink(link)
  if (typeof parsed === 'string') throw new Error(parsed)
  return `#${link}`
}
