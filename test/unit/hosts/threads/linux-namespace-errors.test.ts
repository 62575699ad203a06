// Tests the error messages on systems that cannot run real containers.

import t from 'tap'
import { missingToolsText } from '../../../../lib/hosts/threads/namespaces/index.js'
import { explainUnshareFailure, subordinateRange } from '../../../../lib/io/namespace/node/index.js'

t.test('one error lists all missing programs and their packages', async t => {
  const lacking =
    (...tools: string[]) =>
    (tool: string) =>
      !tools.includes(tool)
  t.equal(missingToolsText(lacking()), undefined)
  const text = missingToolsText(lacking('runc', 'nft', 'unshare', 'flock'))
  t.match(text, /\brunc, nft, unshare, flock\b/)
  t.match(text, /`sudo apt-get install runc nftables util-linux`$/)
  t.match(missingToolsText(lacking('ip', 'apt-get')), /`sudo dnf install iproute`$/)
  t.match(missingToolsText(lacking('ip', 'apt-get', 'dnf', 'zypper', 'pacman', 'apk')), /: install iproute2$/)
})

t.test('the error for unavailable user namespaces names the setting to change', async t => {
  const apparmor = { 'sys/kernel/apparmor_restrict_unprivileged_userns': '1\n' }
  const rows: readonly (readonly [Record<string, string>, boolean, RegExp])[] = [
    [{ 'sys/user/max_net_namespaces': '0\n' }, true, /sysctl user.max_net_namespaces=15000/],
    [{ 'sys/kernel/unprivileged_userns_clone': '0\n' }, false, /sysctl kernel.unprivileged_userns_clone=1/],
    [apparmor, false, /^AppArmor.*apparmor_restrict_unprivileged_userns=0/],
    [apparmor, true, /\(denied\).*chroot/],
    [{ 'self/status': 'Name:\tnode\nSeccomp:\t2\n' }, false, /\(denied\).*--privileged/]
  ]
  for (const [files, isRoot, expected] of rows)
    t.match(
      explainUnshareFailure('denied', isRoot, file => files[file]),
      expected
    )
})

t.test('a subordinate ID range is found by user name or UID', async t => {
  const text = '# ann:1:1\nanne:100000:65536\nann:5:0\n1000:200000:1000\nann:300000:65536\n'
  t.strictSame(subordinateRange(text, ['1000', 'ann']), { first: 200_000, count: 1000 })
  t.strictSame(subordinateRange(text, ['1001', 'ann']), { first: 300_000, count: 65_536 })
  t.equal(subordinateRange(text, ['1002']), undefined)
})
