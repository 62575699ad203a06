// Opens a URL in the user's browser, if there is a screen to show it on.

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

/** Failures are ignored, because the caller also prints the URL. */
export async function openBrowser(url: string): Promise<void> {
  if (!hasScreen(currentSession())) return
  const { default: open } = await import('open')
  await open(url).catch(() => undefined)
}

/** Returns false without a terminal, over SSH, and on Linux without a display. */
export function hasScreen({ environment, platform, isTerminal }: UserSession): boolean {
  if (!isTerminal || environment.SSH_CONNECTION) return false
  return platform === 'darwin' || platform === 'win32' || Boolean(environment.DISPLAY || environment.WAYLAND_DISPLAY)
}
