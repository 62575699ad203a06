// Creates the folder with the `etcd`, `kube-apiserver` and `kubectl` files that envtest starts.
//
// They are short scripts that call into this package, so all projects can share one folder.

import * as path from 'node:path'
import { fileURLToPath } from 'node:url'
import { quote } from 'shlex'
import { launchText } from '../../runtime/threads/index.js'
import { ensureCachedFolder } from '../cached-folder.js'

const bundleDirectory = fileURLToPath(
  new URL(import.meta.url.includes('/bundle/') ? './' : '../../../bundle/', import.meta.url)
)

/** Maps each file name to its script. */
export type EnvtestScripts = Readonly<Record<string, string>>

/**
 * `bundle` is the folder with the bundled programs. With `isPlain`, the API server runs without controllers, as
 * upstream's does. Without a `version`, the API server takes it from its environment. With `needsClock`, it starts only
 * for a test that follows its clock.
 */
export function buildEnvtestScripts(
  node: string,
  bundle: string,
  isPlain = false,
  version?: string,
  needsClock = false
): EnvtestScripts {
  const launcherScript = (file: string, flags = ''): string => `#!/bin/sh
# kabuki, for envtest
node=${quote(node)}
[ -x "$node" ] || node=node
export KABUKI_PARENT=$PPID
set -- ${quote(path.join(bundle, file))}${flags} "$@"
${launchText('"$node"')}
`
  const flags =
    (isPlain ? ' --plain' : '') +
    (needsClock ? ' --clock' : '') +
    (version === undefined ? '' : ` --kubernetes-version=${version}`)
  return {
    etcd: launcherScript('envtest-etcd.cjs'),
    'kube-apiserver': launcherScript('envtest-apiserver.cjs', flags),
    kubectl
  }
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
export const envtestScripts = (isPlain: boolean, version?: string, needsClock = false): EnvtestScripts =>
  buildEnvtestScripts(process.execPath, bundleDirectory, isPlain, version, needsClock)

export const envtestFolder = (scripts: EnvtestScripts): string => ensureCachedFolder('envtest', scripts, () => scripts)
