// Operates the dashboard or the playground in a browser, by the names that a user sees.

import type { Browser, BrowserContextOptions, Page } from 'playwright-core'
import type { Test } from 'tap'
import { openChromium } from './browser.js'

/** A busy machine can exceed Playwright's default of 30 seconds. */
export const timeoutMs = 120_000

export class Tab {
  readonly page: Page

  /** Without a browser, it starts a Chromium. Both end with the test. */
  static async open(t: Test, url: string, options: { browser?: Browser } & BrowserContextOptions = {}): Promise<Tab> {
    const { browser = await openChromium(), ...device } = options
    const page = await browser.newPage({ viewport: { width: 1280, height: 800 }, ...device })
    t.teardown(() => (options.browser === undefined ? browser.close() : page.close()))
    page.setDefaultTimeout(timeoutMs)
    page.on('pageerror', error => t.fail(error.message))
    await page.goto(url)
    return new Tab(page)
  }

  constructor(page: Page) {
    this.page = page
  }

  button = (name: string | RegExp) => this.page.getByRole('button', { name, exact: true })
  press = (name: string | RegExp) => this.button(name).click()
  see = (text: string | RegExp) => this.page.getByText(text).first().waitFor()
  search = (text: string) => this.page.getByRole('searchbox', { name: 'Search objects' }).fill(text)

  show = (view: string) => this.page.getByRole('tab', { name: view, exact: true }).click()

  /** Leaves the panel open. */
  async apply(text: string): Promise<void> {
    const area = this.page.getByLabel('YAML or JSON')
    if (!(await area.isVisible())) await this.press('Apply…')
    await area.fill(text)
    await this.page.locator('.editor').getByRole('button', { name: 'Apply', exact: true }).click()
  }

  get editor() {
    return this.page.locator('.draft textarea')
  }

  async select(object: string): Promise<void> {
    await this.press('All')
    await this.search(object)
    await this.page.getByRole('treeitem').filter({ hasText: object }).first().click()
  }

  async replace(pattern: string | RegExp, text: string): Promise<void> {
    await this.editor.fill((await this.editor.inputValue()).replace(pattern, text))
  }

  /** Returns the selected object as *Edit* shows it. */
  async read(): Promise<string> {
    await this.press('Edit')
    const text = await this.editor.inputValue()
    await this.press('Discard')
    return text
  }

  async scale(replicas: number): Promise<void> {
    await this.page.getByRole('spinbutton', { name: 'Replicas' }).fill(String(replicas))
    await this.press('Scale')
  }

  async scaleAndWait(replicas: number): Promise<void> {
    await this.scale(replicas)
    await this.see(`Deployment web was scaled to ${replicas}.`)
    await this.see(`${replicas} desired`)
  }
}
