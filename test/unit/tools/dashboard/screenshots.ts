// Regenerates the screenshots in the README and docs (`npm run pictures`). Each shows the playground at the moment that
// a link specifies.
//
// The same seed and actions give the same picture, apart from the browser's text rendering.

import { type ChildProcess, spawn } from 'node:child_process'
import { mkdirSync } from 'node:fs'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import type { Page } from 'playwright-core'
import { chromiumPath, openChromium } from './browser.js'

const root = fileURLToPath(new URL('../../../../../', import.meta.url))
const folder = `${root}docs/pictures`

const deployment = `2500:apply:${[
  'apiVersion:+apps/v1',
  'kind:+Deployment',
  'metadata:+{name:+web}',
  'spec:',
  '++replicas:+6',
  '++selector:+{matchLabels:+{app:+web}}',
  '++template:',
  '++++metadata:+{labels:+{app:+web}}',
  '++++spec:+{containers:+[{name:+web,+image:+nginx}]}'
]
  .map(line => line.replaceAll(':', '%3A').replaceAll(',', '%2C').replaceAll('+', '%20'))
  .join('%0A')}`

const powerCut = '450:kill:control-0:power:down'

const pictures = [
  { name: 'election', link: `seed=7&deeds=${powerCut}&at=1448.45&view=raft`, scheme: 'light' },
  {
    name: 'raft',
    link: `seed=7&deeds=${powerCut},550:timeout:control-1%2Fstore:control-2%2Fstore&at=553.9&view=raft`,
    scheme: 'dark'
  },
  { name: 'deployment', link: `seed=7&deeds=${deployment}&at=2520&span=20&view=messages`, scheme: 'dark' }
] as const

async function addressOf(server: ChildProcess): Promise<string> {
  for await (const line of createInterface({ input: server.stdout as NodeJS.ReadableStream })) {
    const address = /https?:\/\/\S+/.exec(line)?.[0]
    if (address !== undefined) return address
  }
  throw new Error('the playground did not start')
}

/** Waits until the playground has reached the link's time and rendered it. */
async function waitUntilRendered(page: Page, link: string): Promise<void> {
  const at = Number(/at=([\d.]+)/.exec(link)?.[1]) / 1000
  await page.waitForFunction(
    seconds => Math.abs(Number.parseFloat(document.querySelector('output')?.textContent ?? '') - seconds) < 0.001,
    at,
    {
      timeout: 90_000
    }
  )
  await page.waitForTimeout(2_000)
}

if (chromiumPath === undefined) throw new Error('pictures need a Chromium on PATH')
mkdirSync(folder, { recursive: true })
const server = spawn(process.execPath, [`${root}dist/bundle/kabuki.js`, 'playground', '--no-open'], {
  stdio: ['ignore', 'pipe', 'inherit']
})
const browser = await openChromium()
try {
  const address = await addressOf(server)
  for (const { name, link, scheme } of pictures) {
    const context = await browser.newContext({ viewport: { width: 1280, height: 760 }, colorScheme: scheme })
    const page = await context.newPage()
    await page.goto(`${address}#${link}`)
    await waitUntilRendered(page, link)
    await page.screenshot({ path: `${folder}/${name}.png` })
    await context.close()
  }
} finally {
  await browser.close()
  server.kill('SIGINT')
}
