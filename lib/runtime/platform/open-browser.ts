// Opens a URL in the user's browser, if there is a screen to show it on.

import { spawn } from 'node:child_process'

export interface UserSession {
  readonly environment: NodeJS.ProcessEnv
  readonly platform: NodeJS.Platform
  readonly isTerminal: boolean
}

const currentSession = (): UserSession => ({
  environment: process.env,
  platform: process.platform,
  isTerminal: process.stdout.isTTY === true
})

/** Returns whether it tried to start a browser. It does not wait, and ignores failures. */
export function openBrowser(url: string): boolean {
  const command = browserCommand(url, currentSession())
  if (command === undefined) return false
  const [program, ...args] = command
  const browser = spawn(program, args, { detached: true, stdio: 'ignore' })
  browser.on('error', () => undefined)
  browser.unref()
  return true
}

/** The command that opens the URL. Undefined without a terminal, over SSH, or on Linux without a display. */
export function browserCommand(
  url: string,
  session: UserSession
): readonly [program: string, ...args: string[]] | undefined {
  const { DISPLAY, WAYLAND_DISPLAY, SSH_CONNECTION } = session.environment
  if (!session.isTerminal || SSH_CONNECTION) return undefined
  if (session.platform === 'darwin') return ['open', url]
  // The Windows "start" command would pass the URL through a shell.
  if (session.platform === 'win32') return ['rundll32', 'url.dll,FileProtocolHandler', url]
  return DISPLAY || WAYLAND_DISPLAY ? ['xdg-open', url] : undefined
}
