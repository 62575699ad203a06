// Runs Linux Node in the conditions of a company's Windows laptop: on an imitated Windows drive, and behind a proxy.

import { resolve } from 'node:path'
import t from 'tap'
import { skipUnlessLong } from '../../support/long.js'
import { type EmulatedSystem, installCommand, missingPrerequisite, runInProject } from '../user-project.js'

const options = { skip: skipUnlessLong || missingPrerequisite(['ip', 'curl']), timeout: 0 }
const wsl: EmulatedSystem = {
  launcher: ['unshare', '--net', '--pid', '--fork', '--kill-child', '--mount-proc'],
  setup: `exec 2>&1; ip link set lo up; ${installCommand}
    export PATH=$PWD:$PWD/node_modules/.bin:$PATH TMPDIR=$(mktemp -dp "$(dirname "$PWD")")
    export NODE_OPTIONS='--require "${resolve('test/platforms/windows/windows-drive.cjs')}"'`
}

t.test('a cluster runs on a drive without Unix sockets and modes', options, async t => {
  const script = `chmod +x *.exe
    export WSL_DISTRO_NAME=Debian
    kill -9 $(kabuki up --detach --nodes 1 | grep -oP 'pid \\K\\d+')
    while kabuki status; do sleep 1; done
    kabuki up --detach --nodes 1; kabuki up; kabuki kubectl get nodes; kabuki down
    echo "left: [$(ls $TMPDIR .kabuki | grep -E '^kabuki-|sock')]"
    kabuki up --detach --data-dir .
    mkdir -p other/.kabuki/notes; (cd other; kabuki up --data-dir .kabuki --nodes 0 -- echo the default directory is accepted)
    cat calls.log
    unset WSL_DISTRO_NAME
    kabuki up --data-dir shared --nodes 1 -- true`
  const output = await runInProject(wsl, script, {
    'whoami.exe': `#!/bin/sh\nprintf '"pc\\\\\\\\me","S-1-5-21-7-1001"\\r\\n'`,
    'icacls.exe': '#!/bin/sh\necho "icacls [$(ls)] $*" >>../calls.log; echo ". me:(OI)(CI)(F)"'
  })
  t.match(output, /no cluster is running.*already runs.*worker-1 +Ready.*^stopped\nleft: \[\]/ms)
  t.match(
    output,
    /^icacls \[\] \. \/inheritance:r \/grant:r \*S-1-5-21-7-1001:/m,
    'the directory is made private while it is empty'
  )
  t.match(output, /^the default directory is accepted/m)
  t.match(output, /could read the cluster's keys in \. \(it has unrelated files/)
  t.strictSame(
    output.match(/\w+ \(its drive ignores permissions/g),
    ['shared (its drive ignores permissions'],
    'only a drive without access lists is rejected'
  )
})

t.test('programs that kabuki starts reach the cluster without the proxy', options, async t => {
  const script = `unset no_proxy NO_PROXY; export https_proxy=http://127.0.0.1:9 HTTPS_PROXY=http://127.0.0.1:9
    kabuki up --nodes 1 -- sh -c 'kubectl get nodes; curl -sSk https://127.0.0.1:6443/version'`
  t.match(await runInProject(wsl, script), /worker-1 +Ready.*gitVersion/s)
})
