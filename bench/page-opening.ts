// Page opening: what the playground costs whoever opens it: how much a browser loads, and how soon it answers a click. In Debian's Chromium; where there
// is none it says so, and measures nothing.

import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import { type Browser, chromium, type Request } from 'playwright-core'
import { median } from './measure.js'
import type { Figure, Mark } from './scenario.js'

/** In milliseconds since somebody asked for the page. */
interface Opening {
  /** The first picture is there. */
  readonly shownMs: number
  /** A click on another view, made at once, was answered. */
  readonly answeredMs: number
  /** The cluster in it plays. */
  readonly playingMs: number
}

const openings = 7
const idleMs = 15_000 // Longer than the recording plays.
const kabuki = fileURLToPath(new URL('../bundle/kabuki.js', import.meta.url))

export const openingMarks: readonly Mark[] = [
  { figure: 'playground, compressed', at: 'most', value: 350 },
  { figure: 'playground, interactive', at: 'most', value: 1_000 }
]

export async function pageOpening(): Promise<Figure[]> {
  const executablePath = pathOf('chromium')
  if (executablePath === undefined) {
    console.log('there is no chromium on PATH: how soon the page answers is not measured')
    return []
  }
  const server = spawn(process.execPath, [kabuki, 'playground', '--no-open'], { stdio: ['ignore', 'pipe', 'inherit'] })
  try {
    const address = await addressOf(server)
    const browser = await chromium.launch({ executablePath, args: ['--disable-background-networking', '--no-first-run'] })
    try {
      await opened(browser, address) // Its first page takes a browser longer.
      const all: Opening[] = []
      for (let opening = 0; opening < openings; opening++) all.push(await opened(browser, address))
      const of = (what: keyof Opening): number => median(all.map(times => times[what]))
      return [
        { name: 'playground, compressed', unit: 'kB', value: (await bytesOf(browser, address)) / 1000 },
        {
          name: 'playground, interactive',
          unit: 'ms',
          value: of('answeredMs'),
          also: { shownMs: of('shownMs'), playingMs: of('playingMs') }
        }
      ]
    } finally {
      await browser.close()
    }
  } finally {
    server.kill()
  }
}

async function opened(browser: Browser, address: string): Promise<Opening> {
  const context = await browser.newContext({ viewport: { width: 1280, height: 800 } }) // It remembers nothing of others.
  const page = await context.newPage()
  await page.addInitScript({ content: `globalThis.opening = (${watchOpening})()` })
  await page.goto(address)
  const times = (await page.evaluate('opening')) as Opening
  await context.close()
  return times
}

/** All that a browser fetches while nobody clicks, workers and headers included, as it is sent: compressed. */
async function bytesOf(browser: Browser, address: string): Promise<number> {
  const page = await browser.newPage()
  const requests: Request[] = []
  page.on('requestfinished', request => requests.push(request))
  await page.goto(address)
  await page.waitForTimeout(idleMs)
  const sizes = await Promise.all(requests.map(request => request.sizes()))
  await page.close()
  return sizes.reduce((sum, { responseHeadersSize, responseBodySize }) => sum + responseHeadersSize + responseBodySize, 0)
}

/** In the page, before anything of its own. */
const watchOpening = `async () => {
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

async function addressOf({ stdout }: ChildProcess): Promise<string> {
  if (stdout === null) throw new Error('the playground says nothing')
  for await (const line of createInterface(stdout)) {
    const [address] = /http:\/\/127\.0\.0\.1:\d+\//.exec(line) ?? []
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
