// Checks that the host can run real containers. Tools that are missing from the PATH are unpacked from Debian packages
// and added to the PATH of this process.

import { execFileSync, spawnSync } from 'node:child_process'
import * as fs from 'node:fs'
import * as path from 'node:path'
import { ensureCacheFolder, unpackDebianPackage } from '../../../build/debian-packages.js'
import { prepareRegistry } from '../../../build/images/local-test-registry.js'
import { withSystemPath } from '../../../lib/io/namespace/node/index.js'
import { skipUnlessLinux } from '../../support/prerequisites.js'

const debianPackages = { runc: 'runc', ip: 'iproute2', bridge: 'iproute2', nft: 'nftables' }

/** Returns the reason to skip a test if real containers cannot run on this host, or undefined if they can. */
export function containerSkipReason(): string | undefined {
  if (skipUnlessLinux) return skipUnlessLinux
  if (spawnSync('unshare', ['--user', '--map-root-user', '--mount', '--net', 'true']).status !== 0)
    return 'NO USER NAMESPACES HERE'
  process.env.PATH = withSystemPath(process.env).PATH
  for (const [tool, name] of Object.entries(debianPackages)) {
    if (spawnSync(tool, ['--help']).error === undefined) continue
    try {
      process.env.PATH += `:${createToolWrapper(tool, name)}`
    } catch (error) {
      return `NO ${tool.toUpperCase()} ON THE PATH, and Debian's ${name} cannot be unpacked: ${(error as Error).message}`
    }
  }
  return undefined
}

/** Does the same for a test that also pulls the BusyBox image, which is built from Debian's packages. */
export function registrySkipReason(): string | undefined {
  try {
    return containerSkipReason() ?? void prepareRegistry(['busybox'], '')
  } catch (error) {
    return `NO TEST IMAGES, since Debian's packages cannot be unpacked: ${(error as Error).message}`
  }
}

/**
 * Returns the UID of a non-root user with a range in /etc/subuid, or undefined if there is none. Unless this process
 * runs as root, only its own user qualifies. PostgreSQL needs such a range to map other users.
 */
export function findUserWithSubuids(): number | undefined {
  const names = fs.existsSync('/etc/subuid') ? (fs.readFileSync('/etc/subuid', 'utf8').match(/^[^:#\n]+/gm) ?? []) : []
  const uids = names.map(name => Number(execFileSync('id', ['-u', name], { encoding: 'utf8' })))
  return uids.find(uid => (process.getuid?.() === 0 ? uid !== 0 : uid === process.getuid?.()))
}

/** Returns a folder with a script that runs the unpacked tool with its libraries. */
const createToolWrapper = (tool: string, name: string): string =>
  ensureCacheFolder(`tool-${tool}`, folder => {
    const root = unpackDebianPackage(name, dependency => /^lib(?!c6$)/.test(dependency))
    const files = fs.readdirSync(root, { recursive: true, encoding: 'utf8' }).map(file => path.join(root, file))
    const libraries = new Set(
      files.filter(file => /-linux-gnu\/[^/]+\.so\./.test(file)).map(file => path.dirname(file))
    )
    const program = files.find(file => file.endsWith(`bin/${tool}`) && fs.lstatSync(file).isFile())
    const script = `#!/bin/sh\nLD_LIBRARY_PATH='${[...libraries].join(':')}' exec '${program}' "$@"\n`
    fs.writeFileSync(path.join(folder, tool), script, { mode: 0o755 })
  })
