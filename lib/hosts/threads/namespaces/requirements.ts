// Checks the prerequisites of real containers before anything starts, and reports all missing ones in one message.

import { findTool, runInUserNamespace } from '../../../io/namespace/node/index.js'
import { hasLinuxKernel, needsLinuxMessage } from '../../../runtime/platform/index.js'

/** Each program, and its package in Debian and Ubuntu. */
const packageOf: Readonly<Record<string, string>> = {
  runc: 'runc',
  ip: 'iproute2',
  nft: 'nftables',
  unshare: 'util-linux',
  nsenter: 'util-linux',
  flock: 'util-linux',
  setsid: 'util-linux',
  mount: 'mount'
}

const packageManagers = [
  { tool: 'apt-get', install: 'apt-get install', names: {} },
  { tool: 'dnf', install: 'dnf install', names: { iproute2: 'iproute', mount: 'util-linux' } },
  { tool: 'zypper', install: 'zypper install', names: { mount: 'util-linux' } },
  { tool: 'pacman', install: 'pacman -S', names: { mount: 'util-linux' } },
  { tool: 'apk', install: 'apk add', names: {} }
] as const

/**
 * Throws an error with advice if a required program is missing. Only in that case does it also test user namespaces, so
 * that both problems are reported together. Otherwise, creating the namespace reveals whether that is allowed.
 */
export async function checkRequirements(): Promise<void> {
  if (!hasLinuxKernel)
    throw new Error(
      `${needsLinuxMessage('--runtime runc')}, or leave the flag out and run your own program as a pod with \`kabuki image add\``
    )
  const hasTool = (tool: string): boolean => findTool(tool) !== undefined
  const text = missingToolsText(hasTool)
  if (text === undefined) return
  if (hasTool('unshare'))
    await runInUserNamespace(['true']).catch((error: Error) => {
      throw new Error(`${text}. Also, ${error.message}`)
    })
  throw new Error(text)
}

/** Returns a message that explains what to install, or undefined if nothing is missing. */
export function missingToolsText(hasTool: (tool: string) => boolean): string | undefined {
  const missing = Object.keys(packageOf).filter(tool => !hasTool(tool))
  if (missing.length === 0) return undefined
  const manager = packageManagers.find(({ tool }) => hasTool(tool))
  const names: Readonly<Record<string, string>> = manager?.names ?? {}
  const packages = [...new Set(missing.map(tool => packageOf[tool] as string).map(name => names[name] ?? name))].join(
    ' '
  )
  const advice = manager === undefined ? `install ${packages}` : `run \`sudo ${manager.install} ${packages}\``
  return `--runtime runc needs ${missing.join(', ')}, which this system lacks: ${advice}`
}
