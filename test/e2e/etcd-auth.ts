// Tests etcd users and roles through etcdctl and the npm client. The expected output was taken from Debian's etcd 3.4,
// except for requests that later patch releases of 3.5 reject.

import { readFileSync } from 'node:fs'
import * as path from 'node:path'
import { Etcd3 } from 'etcd3'
import type { Test } from 'tap'
import { type TestCluster, until } from './cli-cluster-harness.js'
import type { Etcdctl } from './etcdctl.js'

const emptyUserError = 'etcdserver: user name is empty'
const permissionDeniedError = 'etcdserver: permission denied'
const authFailedError = 'etcdserver: authentication failed, invalid user ID or password'
const authManagementError = 'etcdserver: invalid auth management'

/**
 * An etcdctl command and a substring of its expected output, or the whole output for a `get` of keys. A leading `!`
 * means that the command must fail with that error.
 */
type CommandCase = readonly [command: string, says: string]

const casesWithAuthDisabled: readonly CommandCase[] = [
  ['put /u/seed 1', 'OK'],
  ['put /secret 1', 'OK'],
  ['user add root:rootpw', 'User root created'],
  ['user add root:rootpw', '!etcdserver: user name already exists'],
  ['user add u:pw', 'User u created'],
  ['user add nopw --no-password', 'User nopw created'],
  ['user list', 'nopw\nroot\nu'],
  ['--user u:pw get /u/seed', '/u/seed\n1'], // Auth is still disabled, so permissions are not checked.
  ['role add r', 'Role r created'],
  ['role add r', '!etcdserver: role name already exists'],
  ['role grant-permission r readwrite /u/ --prefix', 'Role r updated'],
  ['role grant-permission r write /w', 'Role r updated'],
  ['role grant-permission r read /n/a /n/c', 'Role r updated'],
  ['role grant-permission r read /n/c /n/e', 'Role r updated'],
  ['role grant-permission r read z --from-key', 'Role r updated'],
  ['role grant-permission none read z', '!etcdserver: role name not found'],
  [
    'role get r',
    'KV Read:\n\t[/n/a, /n/c)\n\t[/n/c, /n/e)\n\t[/u/, /u0) (prefix /u/)\n\t[z, <open ended>\nKV Write:\n\t[/u/, /u0) (prefix /u/)\n\t/w'
  ],
  ['role revoke-permission r z --from-key', 'Permission of range [z, <open ended> is revoked from role r'],
  ['role revoke-permission r z', '!etcdserver: permission is not granted to the role'],
  ['user grant-role u none', '!etcdserver: role name not found'],
  ['user grant-role none r', '!etcdserver: user name not found'],
  ['user grant-role u r', 'Role r is granted to user u'],
  ['user revoke-role u root', '!etcdserver: role is not granted to the user'],
  ['user get u', 'User: u\nRoles: r'],
  ['role list', 'r']
]

const casesWithAuthEnabled: readonly CommandCase[] = [
  ['auth enable', `!${emptyUserError}`],
  ['get /u/seed', `!${emptyUserError}`],
  ['put /u/seed 2', `!${emptyUserError}`],
  ['user list', `!${emptyUserError}`],
  ['member list', `!${emptyUserError}`],
  ['lease grant 100', `!failed to grant lease (${emptyUserError})`],
  ['watch /u/seed', `!watch was canceled (rpc error: code = InvalidArgument desc = ${emptyUserError})`],
  ['--user root:rootpw get /secret', '/secret\n1'],
  ['--user root:bad get /secret', `!${authFailedError}`],
  ['--user who:rootpw get /secret', `!${authFailedError}`],
  ['--user nopw:x get /secret', '!auth: authentication failed, password was given for no password user'],
  ['--user u:pw put /u/1 one', 'OK'],
  ['--user u:pw put /u/1 two --prev-kv', 'OK\n/u/1\none'],
  ['--user u:pw get /u/ --prefix --keys-only', '/u/1\n\n/u/seed'],
  ['--user u:pw get /n/a /n/e', ''],
  ['--user u:pw get /n/a /n/f', `!${permissionDeniedError}`],
  ['--user u:pw get / --prefix', `!${permissionDeniedError}`],
  ['--user u:pw put /w 1', 'OK'],
  ['--user u:pw put /w 1 --prev-kv', `!${permissionDeniedError}`],
  ['--user u:pw get /w', `!${permissionDeniedError}`],
  ['--user u:pw del /w', '1'],
  ['--user u:pw del /w --prev-kv', `!${permissionDeniedError}`],
  [
    '--user u:pw watch /secret',
    `!watch was canceled (rpc error: code = PermissionDenied desc = ${permissionDeniedError})`
  ],
  ['--user u:pw compact 2', `!${permissionDeniedError}`],
  ['--user u:pw defrag', `!${permissionDeniedError}`],
  ['--user u:pw endpoint hashkv', `!${permissionDeniedError}`],
  ['--user u:pw member remove 1', `!${permissionDeniedError}`],
  ['--user u:pw user list', `!${permissionDeniedError}`],
  ['--user u:pw user get u', 'User: u\nRoles: r'],
  ['--user u:pw user get root', `!${permissionDeniedError}`],
  ['--user u:pw role get r', 'Role r'],
  ['--user u:pw auth disable', `!${permissionDeniedError}`],
  ['--user root:rootpw user delete root', `!${authManagementError}`],
  ['--user root:rootpw user revoke-role root root', `!${authManagementError}`],
  ['--user root:rootpw role delete root', `!${authManagementError}`],
  ['--user root:rootpw user revoke-role u r', 'Role r is revoked from user u'],
  ['--user u:pw get /u/1', `!${permissionDeniedError}`],
  ['--user root:rootpw user grant-role u r', 'Role r is granted to user u'],
  ['--user u:pw get /u/1', '/u/1\ntwo'],
  ['--user root:rootpw role delete r', 'Role r deleted'],
  ['--user u:pw get /u/1', `!${permissionDeniedError}`],
  ['--user root:rootpw user delete u', 'User u deleted'],
  ['--user u:pw get /u/1', `!${authFailedError}`],
  ['--user root:rootpw endpoint status', '3.5.0+kabuki']
]

async function runCases(t: Test, etcd: Etcdctl, cases: readonly CommandCase[]): Promise<void> {
  for (const [line, expected] of cases) {
    const { code, stdout, stderr } = await etcd.run(line.split(' '))
    t.equal(code === 0, !expected.startsWith('!'), `${line}: ${stdout}${stderr}`)
    if (expected.startsWith('!')) t.ok((stdout + stderr).includes(expected.slice(1)), `${line}: ${stdout}${stderr}`)
    else if (/(^|pw )get /.test(line)) t.equal(stdout.trim(), expected, line)
    else t.ok(stdout.includes(expected), `${line}: ${stdout}`)
  }
}

/**
 * Tests auth on endpoints that do not require client certificates. There, a client without a token has no user name.
 */
export async function testUsersAndRoles(t: Test, etcd: Etcdctl): Promise<void> {
  await runCases(t, etcd, casesWithAuthDisabled)
  // etcdctl grants the root role to the root user automatically.
  t.match(await etcd.ok('auth', 'enable'), 'Authentication Enabled')
  await runCases(t, etcd, casesWithAuthEnabled)
  const root = ['--user', 'root:rootpw']
  t.match(await etcd.okWithInput('new\n', ...root, 'user', 'passwd', 'root', '--interactive=false'), 'Password updated')
  t.match(await etcd.expectError(...root, 'get', '/secret'), authFailedError)
  t.match(await etcd.ok('--user', 'root:new', 'auth', 'disable'), 'Authentication Disabled')
  t.equal(await etcd.ok('get', '/secret', '--print-value-only'), '1')
}

/**
 * Tests auth on endpoints that require client certificates. Without a token, the name in the certificate identifies the
 * user. Enabling auth must not affect the cluster's own components.
 */
export async function testCertificatesAndTokens(t: Test, cluster: TestCluster, etcd: Etcdctl): Promise<void> {
  const root = ['--user', 'root:rootpw']
  await etcd.ok('user', 'add', 'root:rootpw')
  t.equal(await etcd.ok('auth', 'enable'), 'Authentication Enabled')
  t.match(
    await etcd.expectError('get', 'flag'),
    permissionDeniedError,
    'kubernetes-admin is denied because it is not an etcd user'
  )
  for (const endpoint of etcd.endpoints)
    t.match(await etcd.okAt([endpoint], ...root, 'get', 'flag', '--print-value-only'), /^\d$/)
  t.equal(
    (await cluster.kubectl('create', 'namespace', 'beside-auth')).code,
    0,
    'the apiserver needs no etcd credentials'
  )
  await etcd.ok(...root, 'user', 'add', 'kubernetes-admin', '--no-password')
  t.match(await etcd.expectError('get', 'flag'), permissionDeniedError, 'a user without a role is denied')
  await etcd.ok(...root, 'user', 'grant-role', 'kubernetes-admin', 'root')
  t.match(
    await etcd.ok('get', 'flag', '--print-value-only'),
    /^\d$/,
    'the certificate is sufficient once its user has a role'
  )

  const pki = (file: string): Buffer => readFileSync(path.join(cluster.dataDir, 'pki', file))
  const credentials = { rootCertificate: pki('ca.crt'), certChain: pki('admin.crt'), privateKey: pki('admin.key') }
  const hosts = etcd.endpoints.map(url => url.replace('127.0.0.1', 'localhost'))
  const client = new Etcd3({ hosts, credentials, auth: { username: 'u', password: 'pw' } })
  await etcd.ok('user', 'add', 'u:pw')
  await t.rejects(
    client.put('a/1').value('one').exec(),
    /permission denied/,
    'a token takes precedence over the certificate'
  )
  for (const line of ['role add r', 'role grant-permission r readwrite a/ --prefix', 'user grant-role u r'])
    await etcd.ok(...line.split(' '))
  await client.put('a/1').value('one')
  const watcher = await client.watch().prefix('a/').create()
  const seen: string[] = []
  watcher.on('put', ({ key, value }) => seen.push(`${key}=${value}`))
  await client.put('a/2').value('two')
  await until('the watch event arrives', async () => seen.includes('a/2=two'))
  await watcher.cancel()
  await t.rejects(client.get('flag').string(), /permission denied/)
  for (const member of [0, 1, 2]) await cluster.kabukiOk('chaos', 'kill', `control-${member}/store`)
  await until('the client logs in again after the restart invalidated its token', async () => {
    const value = await client
      .get('a/1')
      .string()
      .catch(() => null)
    return value === 'one'
  })
  t.equal(await etcd.ok('user', 'list'), 'kubernetes-admin\nroot\nu', 'users survive a restart of all members')
  client.close()
  t.equal(await etcd.ok(...root, 'auth', 'disable'), 'Authentication Disabled')
}
