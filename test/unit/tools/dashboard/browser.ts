// Starts Chromium for the dashboard's tests. They run in test:long.

import { accessSync, constants } from 'node:fs'
import { delimiter, join } from 'node:path'
import { type Browser, chromium, type Page } from 'playwright-core'
import { serveSite } from '../../../../bin/commands/playground/site-server.js'
import { playgroundSite } from '../../../../bin/commands/playground/static-site.js'
import { skipUnlessLong } from '../../../support/long.js'

const names = ['chromium', 'chromium-browser', 'google-chrome']

function isExecutable(file: string): boolean {
  try {
    accessSync(file, constants.X_OK)
    return true
  } catch {
    return false
  }
}

export const findProgram = (programNames: readonly string[]): string | undefined =>
  (process.env.PATH ?? '')
    .split(delimiter)
    .flatMap(directory => programNames.map(name => join(directory, name)))
    .find(isExecutable)

export const chromiumPath = findProgram(names)

/** Options for `t.test` that skip the test unless long tests are enabled and Chromium is installed. */
export const unlessChromium = {
  skip: skipUnlessLong || (chromiumPath === undefined && `there is no ${names.join(', ')} on PATH`)
}

/** These flags keep Chromium from contacting anything but the dashboard. */
const disableFlags = ['background-networking', 'component-update', 'sync', 'gpu', 'quic'].map(
  name => `--disable-${name}`
)

export const openChromium = (): Promise<Browser> =>
  chromium.launch({ executablePath: chromiumPath as string, args: [...disableFlags, '--no-first-run'] })

interface Test {
  teardown(end: () => Promise<void>): void
}

/**
 * Opens the dashboard with a trace until the test ends. `pageErrors` collects uncaught errors and the messages of any
 * dialogs.
 */
export async function openTrace(
  t: Test,
  trace: string,
  timeoutMs: number
): Promise<{ readonly page: Page; readonly pageErrors: string[] }> {
  const { server, url: siteUrl } = await serveSite(new Map([...playgroundSite(), ['it.trace', { text: trace }]]), 0)
  const browser = await openChromium()
  t.teardown(async () => {
    await browser.close()
    server.close()
  })
  const page = await (await browser.newContext({ viewport: { width: 1280, height: 800 } })).newPage()
  const pageErrors: string[] = []
  page.on('pageerror', error => pageErrors.push(error.message))
  page.on('dialog', dialog => {
    pageErrors.push(dialog.message())
    void dialog.dismiss()
  })
  page.setDefaultTimeout(timeoutMs)
  await page.goto(`${siteUrl}?trace=it.trace`)
  return { page, pageErrors }
}
