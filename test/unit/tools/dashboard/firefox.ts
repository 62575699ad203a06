// Drives one tab of a stock Firefox over WebDriver BiDi. Playwright cannot, because it needs a command that Firefox ESR
// lacks, `emulation.setMediaFeaturesOverride`.

import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { WebSocket } from 'ws'
import { until } from '../../../e2e/cli-cluster-harness.js'
import { skipUnlessLong } from '../../../support/long.js'
import { findProgram } from './browser.js'

const firefoxPath = findProgram(['firefox-esr', 'firefox'])

export const firefoxSkipReason =
  skipUnlessLong || (firefoxPath === undefined && 'there is no firefox-esr or firefox on PATH')

/** These turn off all background networking. Without DNS and a proxy, only the pages' own address can be reached. */
const preferences = {
  'app.normandy.enabled': false,
  'app.update.disabledForTesting': true,
  'browser.newtabpage.enabled': false,
  'browser.region.network.url': '',
  'browser.region.update.enabled': false,
  'browser.safebrowsing.blockedURIs.enabled': false,
  'browser.safebrowsing.downloads.enabled': false,
  'browser.safebrowsing.malware.enabled': false,
  'browser.safebrowsing.phishing.enabled': false,
  'browser.search.update': false,
  'browser.startup.homepage_override.mstone': 'ignore',
  'browser.startup.page': 0,
  'browser.topsites.contile.enabled': false,
  'datareporting.healthreport.uploadEnabled': false,
  'datareporting.policy.dataSubmissionEnabled': false,
  'datareporting.usage.uploadEnabled': false,
  'dom.push.connection.enabled': false,
  'extensions.blocklist.enabled': false,
  'extensions.getAddons.cache.enabled': false,
  'extensions.systemAddon.update.enabled': false,
  'extensions.update.enabled': false,
  'media.gmp-manager.updateEnabled': false,
  'network.captive-portal-service.enabled': false,
  'network.connectivity-service.enabled': false,
  'network.dns.disabled': true,
  'network.http.speculative-parallel-limit': 0,
  'network.prefetch-next': false,
  'network.proxy.type': 0,
  'network.trr.mode': 5,
  'services.settings.server': 'data:,#remote-settings-dummy/v1',
  'toolkit.telemetry.enabled': false,
  'toolkit.telemetry.server': '',
  'toolkit.telemetry.unified': false
}

/** WebDriver's codes of the keys that have no character. */
export const keys = { tab: '\uE004', enter: '\uE007', control: '\uE009', escape: '\uE00C' }

/** This runs in the page. */
const findElement = `(selector, pattern) => [...document.querySelectorAll(selector)]
  .find(element => element.checkVisibility() && new RegExp(pattern).test(element.textContent))`

export class Firefox {
  /** The uncaught errors of the pages, and their violations of the Content Security Policy. */
  readonly errors: string[] = []
  readonly #process: ChildProcess
  readonly #socket: WebSocket
  readonly #replies = new Map<number, PromiseWithResolvers<any>>()
  #lastId = 0
  #context = ''

  /** Firefox writes only to `home`, and aborts instead of connecting to another machine. */
  static async open(home: string): Promise<Firefox> {
    const profile = join(home, 'profile')
    mkdirSync(profile)
    const lines = Object.entries(preferences).map(([name, value]) => `user_pref("${name}", ${JSON.stringify(value)});`)
    writeFileSync(join(profile, 'user.js'), lines.join('\n'))
    const env = {
      PATH: process.env.PATH,
      HOME: home,
      MOZ_DISABLE_NONLOCAL_CONNECTIONS: '1',
      MOZ_CRASHREPORTER_DISABLE: '1'
    }
    const args = ['--headless', '--no-remote', '--profile', profile, '--remote-debugging-port=0']
    const child = spawn(firefoxPath as string, args, { env, stdio: ['ignore', 'ignore', 'pipe'] })
    process.once('exit', () => child.kill())
    const socket = new WebSocket(`${await readEndpoint(child)}/session`)
    await once(socket, 'open')
    const firefox = new Firefox(child, socket)
    await firefox.#startSession()
    return firefox
  }

  private constructor(child: ChildProcess, socket: WebSocket) {
    this.#process = child
    this.#socket = socket
    socket.on('message', data => this.#handleMessage(JSON.parse(String(data))))
    socket.on('close', () => {
      for (const { reject } of this.#replies.values()) reject(new Error('Firefox has exited'))
    })
  }

  async close(): Promise<void> {
    this.#socket.terminate()
    if (this.#process.kill()) await once(this.#process, 'exit')
  }

  /** It loads the page anew, even if only the fragment differs. */
  async goto(url: string): Promise<void> {
    for (const next of ['about:blank', url])
      await this.#send('browsingContext.navigate', { context: this.#context, url: next, wait: 'complete' })
  }

  /** The result must be JSON. */
  async evaluate(expression: string): Promise<any> {
    const { result } = await this.#run(`JSON.stringify((${expression}) ?? null)`)
    return JSON.parse(result.value)
  }

  /** Waits for a visible element whose text matches, and returns its ID. */
  find(selector: string, text = /(?:)/): Promise<string> {
    const expression = `(${findElement})(${JSON.stringify(selector)}, ${JSON.stringify(text.source)})`
    return until(`${selector} shows ${text}`, async () => (await this.#run(expression)).result.sharedId)
  }

  /** It tries again if the page has replaced the element meanwhile. */
  async click(selector: string, text?: RegExp): Promise<void> {
    await until(`${selector} is clicked`, async () => {
      const origin = { type: 'element', element: { sharedId: await this.find(selector, text) } }
      const press = ['pointerDown', 'pointerUp'].map(type => ({ type, button: 0 }))
      await this.#perform('pointer', [{ type: 'pointerMove', x: 0, y: 0, origin }, ...press])
      return true
    })
  }

  async type(text: string): Promise<void> {
    await this.#perform(
      'key',
      [...text].flatMap(value => ['keyDown', 'keyUp'].map(type => ({ type, value })))
    )
  }

  /** Holds these keys down together. */
  async press(...values: string[]): Promise<void> {
    const down = values.map(value => ({ type: 'keyDown', value }))
    await this.#perform('key', [...down, ...values.toReversed().map(value => ({ type: 'keyUp', value }))])
  }

  async #startSession(): Promise<void> {
    await this.#send('session.new', { capabilities: {} })
    await this.#send('session.subscribe', { events: ['log.entryAdded'] })
    this.#context = (await this.#send('browsingContext.create', { type: 'tab' })).context
    await this.#send('browsingContext.setViewport', { context: this.#context, viewport: { width: 1280, height: 800 } })
  }

  #perform(type: 'key' | 'pointer', actions: readonly object[]): Promise<unknown> {
    return this.#send('input.performActions', { context: this.#context, actions: [{ type, id: type, actions }] })
  }

  async #run(expression: string): Promise<any> {
    const reply = await this.#send('script.evaluate', {
      expression,
      target: { context: this.#context },
      awaitPromise: true
    })
    if (reply.type === 'exception') throw new Error(reply.exceptionDetails.text)
    return reply
  }

  #send(method: string, params: object): Promise<any> {
    const id = ++this.#lastId
    const reply = Promise.withResolvers<any>()
    this.#replies.set(id, reply)
    this.#socket.send(JSON.stringify({ id, method, params }), error => error && reply.reject(error))
    return reply.promise.finally(() => this.#replies.delete(id))
  }

  #handleMessage({ type, id, result, message, params }: any): void {
    if (type === 'success') this.#replies.get(id)?.resolve(result)
    else if (type === 'error') this.#replies.get(id)?.reject(new Error(message))
    else if (params.level === 'error') this.errors.push(params.text)
  }
}

async function readEndpoint({ stderr }: ChildProcess): Promise<string> {
  const lines: string[] = []
  for await (const line of createInterface(stderr)) {
    const [, endpoint] = /WebDriver BiDi listening on (\S+)/.exec(line) ?? []
    lines.push(line)
    if (endpoint === undefined) continue
    setImmediate(() => stderr.resume()) // Firefox would block on a full pipe.
    return endpoint
  }
  throw new Error(`Firefox did not start:\n${lines.join('\n')}`)
}
