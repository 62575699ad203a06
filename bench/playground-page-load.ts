// Measures how many bytes a browser downloads for the playground, and how soon the page responds to a click. It uses
// Debian's Chromium, and is skipped with a message if that is not installed.

import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import { type Browser, chromium, type Request } from 'playwright-core'
import { median } from './measurement-rounds.js'
import type { Measurement, PerformanceTarget } from './scenario.js'

/** All times are in milliseconds since the page was requested. */
interface PageLoadTimes {
  /** The time of the first render. */
  readonly shownMs: number
  /** The time at which the page responded to a click on another tab, made right after the first render. */
  readonly answeredMs: number
  /** The time at which the page began to show the running cluster. */
  readonly playingMs: number
}

const rounds = 7
const idleMs = 15_000 // This is longer than the playground's recording takes to play.
const kabuki = fileURLToPath(new URL('../bundle/kabuki.js', import.meta.url))

export const playgroundTargets: readonly PerformanceTarget[] = [
  { measurement: 'playground, compressed', at: 'most', value: 350 },
  { measurement: 'playground, interactive', at: 'most', value: 1_000 }
]

export async function measurePlaygroundLoad(): Promise<Measurement[]> {
  const executablePath = pathOf('chromium')
  if (executablePath === undefined) {
    console.log('there is no chromium on PATH: how soon the page answers is not measured')
    return []
  }
  const server = spawn(process.execPath, [kabuki, 'playground', '--no-open'], { stdio: ['ignore', 'pipe', 'inherit'] })
  try {
    const address = await readServerUrl(server)
    const browser = await chromium.launch({
      executablePath,
      args: ['--disable-background-networking', '--no-first-run']
    })
    try {
      await timePageLoad(browser, address) // A browser loads its first page more slowly, so that load is not measured.
      const all: PageLoadTimes[] = []
      for (let round = 0; round < rounds; round++) all.push(await timePageLoad(browser, address))
      const medianOf = (field: keyof PageLoadTimes): number => median(all.map(times => times[field]))
      return [
        { name: 'playground, compressed', unit: 'kB', value: (await measureDownloadBytes(browser, address)) / 1000 },
        {
          name: 'playground, interactive',
          unit: 'ms',
          value: medianOf('answeredMs'),
          also: { shownMs: medianOf('shownMs'), playingMs: medianOf('playingMs') }
        }
      ]
    } finally {
      await browser.close()
    }
  } finally {
    server.kill()
  }
}

async function timePageLoad(browser: Browser, address: string): Promise<PageLoadTimes> {
  // A new context shares no cache with earlier loads.
  const context = await browser.newContext({ viewport: { width: 1280, height: 800 } })
  const page = await context.newPage()
  await page.addInitScript({ content: `globalThis.opening = (${timingScript})()` })
  await page.goto(address)
  const times = (await page.evaluate('opening')) as PageLoadTimes
  await context.close()
  return times
}

/**
 * Returns the compressed size of everything that a browser fetches without user interaction, including workers and
 * response headers.
 */
async function measureDownloadBytes(browser: Browser, address: string): Promise<number> {
  const page = await browser.newPage()
  const requests: Request[] = []
  page.on('requestfinished', request => requests.push(request))
  await page.goto(address)
  await page.waitForTimeout(idleMs)
  const sizes = await Promise.all(requests.map(request => request.sizes()))
  await page.close()
  return sizes.reduce(
    (sum, { responseHeadersSize, responseBodySize }) => sum + responseHeadersSize + responseBodySize,
    0
  )
}

/** This script runs in the page before the page's own scripts. */
const timingScript = `async () => {
  const until = async isSo => {
    while (!isSo()) await new Promise(requestAnimationFrame)
    return performance.now()
  }
  const tab = () => document.querySelector('#tab-raft')
  const shownMs = await until(tab)
  tab().click()
  const answeredMs = await until(() => tab().ariaSelected === 'true')
  const playingMs = await until(() => document.querySelector('#stage')?.textContent.includes('store'))
  return { shownMs, answeredMs, playingMs }
}`

async function readServerUrl({ stdout }: ChildProcess): Promise<string> {
  if (stdout === null) throw new Error('the playground says nothing')
  for await (const line of createInterface(stdout)) {
    const [address] = /http:\S+/.exec(line) ?? []
    if (address !== undefined) return address
  }
  throw new Error('the playground did not start')
}

function pathOf(program: string): string | undefined {
  try {
    return execFileSync('which', [program], { encoding: 'utf8' }).trim()
  } catch {
    return undefined
  }
}
