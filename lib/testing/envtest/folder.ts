// Creates the folder with the `etcd`, `kube-apiserver` and `kubectl` files that envtest starts.
//
// They are short scripts that call into this package, so all projects can share one folder. The folder is named after a hash of its
// contents and never changes, so concurrent processes create identical copies.

import { createHash } from 'node:crypto'
import * as fs from 'node:fs'
import * as os from 'node:os'
import * as path from 'node:path'
import { fileURLToPath } from 'node:url'
import { launchText } from '../../runtime/threads/index.js'

const bundleDirectory = fileURLToPath(new URL(import.meta.url.includes('/bundle/') ? './' : '../../../bundle/', import.meta.url))

/** Maps each file name to its script. */
export type Programs = Readonly<Record<string, string>>

const quoted = (text: string): string => `'${text.replaceAll("'", `'\\''`)}'`

/**
 * `bundle` is the folder with the bundled programs. With `isPlain`, the API server runs without controllers, as upstream's does. Without a
 * `version`, the API server takes it from its environment.
 */
export function programsOf(node: string, bundle: string, isPlain = false, version?: string): Programs {
  const start = (file: string, flags = ''): string => `#!/bin/sh
# kabuki, for envtest
node=${quoted(node)}
[ -x "$node" ] || node=node
export KABUKI_PARENT=$PPID
set -- ${quoted(path.join(bundle, file))}${flags} "$@"
${launchText('"$node"')}
`
  const flags = (isPlain ? ' --plain' : '') + (version === undefined ? '' : ` --kubernetes-version=${version}`)
  return { etcd: start('envtest-etcd.cjs'), 'kube-apiserver': start('envtest-apiserver.cjs', flags), kubectl }
}

const kubectl = `#!/bin/sh
# kabuki, for envtest: the kubectl that is on PATH
IFS=:
for directory in $PATH; do
  program="$directory/kubectl"
  [ -x "$program" ] || continue
  # Not this one, nor a copy of it: the first 31 bytes say so.
  [ "$(head -c 31 "$program" | tr -d '\\0' | sed -n 2p)" = '# kabuki, for envtest' ] && continue
  unset IFS
  exec "$program" "$@"
done
echo 'kubectl (kabuki): there is no kubectl on PATH: install one' >&2
exit 127
`

/** Returns scripts that run this package with the current Node binary. */
export const envtestPrograms = (isPlain: boolean, version?: string): Programs =>
  programsOf(process.execPath, bundleDirectory, isPlain, version)

export function envtestFolder(programs: Programs): string {
  const digest = createHash('sha256').update(JSON.stringify(programs)).digest('hex').slice(0, 12)
  const parent = path.join(process.env.XDG_CACHE_HOME || path.join(os.homedir(), '.cache'), 'kabuki')
  const folder = path.join(parent, `envtest-${digest}`)
  if (fs.existsSync(folder)) return folder
  fs.mkdirSync(parent, { recursive: true })
  const making = fs.mkdtempSync(`${folder}-`)
  for (const [name, text] of Object.entries(programs)) fs.writeFileSync(path.join(making, name), text, { mode: 0o755 })
  try {
    fs.renameSync(making, folder)
  } catch (error) {
    fs.rmSync(making, { recursive: true, force: true })
    if (!fs.existsSync(folder)) throw error // Otherwise another process has just created it.
  }
  return folder
}
