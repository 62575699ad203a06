// Creates the overlay for `go build -overlay`, with which a Go program follows a cluster's clock. It changes neither Go
// nor the program.

import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join, sep } from 'node:path'
import { ensureCachedFolder } from '../cached-folder.js'
import { goEdits, goEditsForWindows, goFiles, goReleases } from './go-sources.js'

/** The values that `go env` reports. */
export interface GoToolchain {
  readonly GOVERSION: string
  readonly GOROOT: string
  readonly GOMODCACHE: string
  readonly GOOS?: string
}

const goTimeoutMs = 300_000 // Go may download a toolchain first.

/** Returns the flag for the toolchain that `go` selects in the working directory. */
export function goClockFlag(): string {
  const toolchain = detectGoToolchain()
  const files = Object.entries(buildOverlay(toolchain, path => readFileSync(path, 'utf8')))
  const nameOf = (at: number): string => `${at}.go.txt`
  const folder = ensureCachedFolder('go-clock', files, path => ({
    ...Object.fromEntries(files.map(([, text], at) => [nameOf(at), text])),
    'overlay.json': JSON.stringify({
      Replace: Object.fromEntries(files.map(([file], at) => [file, join(path, nameOf(at))]))
    })
  }))
  return `-overlay=${join(folder, 'overlay.json')}`
}

function detectGoToolchain(): GoToolchain {
  const args = ['env', '-json', 'GOVERSION', 'GOROOT', 'GOMODCACHE', 'GOOS']
  try {
    return JSON.parse(execFileSync('go', args, { encoding: 'utf8', stdio: 'pipe', timeout: goTimeoutMs }))
  } catch (error) {
    const { code, stderr, message } = error as NodeJS.ErrnoException & { readonly stderr?: string }
    throw new Error(
      code === 'ENOENT'
        ? 'go not found on the PATH: install Go first'
        : `\`go env\` failed: ${stderr?.trim() || message}`
    )
  }
}

/** Returns the new text of each file, by its absolute path. Throws if the clock cannot work with this toolchain. */
export function buildOverlay(
  { GOVERSION, GOROOT, GOMODCACHE, GOOS }: GoToolchain,
  read: (path: string) => string
): Record<string, string> {
  const release = /^go(\d+\.\d+)/.exec(GOVERSION)?.[1] ?? ''
  const supported = `Go ${goReleases.join(' or ')}`
  if (!goReleases.includes(release))
    throw new Error(
      `the clock needs ${supported}, but this is ${GOVERSION}: install one of those, or build without the flag to keep real time`
    )
  if (GOMODCACHE !== '' && GOROOT.startsWith(join(GOMODCACHE, sep)))
    throw new Error(
      `Go downloaded ${GOVERSION} into its module cache, where it allows no overlay: install that release from https://go.dev/dl and put it first on your PATH`
    )
  const pathOf = (file: string): string => join(GOROOT, 'src', file)
  const files = Object.fromEntries(Object.entries(goFiles).map(([file, text]) => [pathOf(file), text]))
  for (const { file, old, replacement } of [...goEdits, ...(GOOS === 'windows' ? goEditsForWindows : [])]) {
    const parts = (files[pathOf(file)] ?? read(pathOf(file))).split(old)
    if (parts.length !== 2)
      throw new Error(
        `${pathOf(file)} is not the file that kabuki knows: use an unmodified ${supported}, or upgrade kabuki`
      )
    files[pathOf(file)] = parts.join(replacement)
  }
  return files
}
