// Folder: `etcd`, `kube-apiserver` and `kubectl`, as files that envtest starts.
//
// They are short scripts that lead into this package, so one folder serves all projects. It is made once and never changed: its name says
// what is in it, and who makes it at the same time makes the same.

import { createHash } from 'node:crypto'
import * as fs from 'node:fs'
import * as os from 'node:os'
import * as path from 'node:path'
import { fileURLToPath } from 'node:url'
import { launchText } from '../../runtime/threads/index.js'

const bundleDirectory = fileURLToPath(new URL(import.meta.url.includes('/bundle/') ? './' : '../../../bundle/', import.meta.url))

/** By name, with their text. */
export type Programs = Readonly<Record<string, string>>

const quoted = (text: string): string => `'${text.replaceAll("'", `'\\''`)}'`

/**
 * `bundle`: where the programs' own files are. `isPlain`: the API server runs alone, as upstream's does.
 * Without a `version` it goes by the environment in which it is started.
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

/** Those of this package, run by the Node that runs now. */
export const envtestPrograms = (isPlain: boolean, version?: string): Programs =>
  programsOf(process.execPath, bundleDirectory, isPlain, version)

/** Makes the folder if need be, and says where it is. */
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
    if (!fs.existsSync(folder)) throw error // Else somebody else has just made it.
  }
  return folder
}
