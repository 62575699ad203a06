// Tests that a machine with bad credentials cannot join. The error must give the reason, and neither the machine nor
// the cluster may change.

import type { Test } from 'tap'
import { type LabCluster, port } from './multi-machine-cluster.js'

export async function testBadCredentials(t: Test, site: LabCluster): Promise<void> {
  const [, node] = site.nodes
  const credentialsOf = (line: string) => ({
    token: /--token (\S+)/.exec(line)?.[1] ?? '',
    hash: /-hash (\S+)/.exec(line)?.[1] ?? ''
  })
  const expired = credentialsOf(await site.joinCommand('--ttl', '1s'))
  const valid = credentialsOf(await site.joinCommand())
  const statusFor = (...credentials: string[]): Promise<string> =>
    node.run([
      ...[
        'curl',
        '-s',
        '-o',
        '/dev/null',
        '-w',
        '%{http_code}',
        '--cacert',
        `${site.dataDir}/pki/ca.crt`,
        ...credentials
      ],
      `${site.url}/apis/certificates.k8s.io/v1/certificatesigningrequests`
    ])
  const bearer = (token: string): string[] => ['-H', `Authorization: Bearer ${token}`]
  await site.until('the valid token is accepted', async () => (await statusFor(...bearer(valid.token))) === '200')
  await site.until(
    'the short-lived token has expired',
    async () => (await statusFor(...bearer(expired.token))) === '401'
  )

  const wrongSecret = valid.token.replace(/\..*/, '.0123456789abcdef')
  t.equal(await statusFor(...bearer(wrongSecret)), '401', 'the API server rejects a wrong token')
  await node.run(
    'openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout k -out c -subj /O=system:nodes/CN=system:node:far-2'
  )
  t.equal(await statusFor('--cert', 'c', '--key', 'k'), '401', 'the API server rejects a certificate from another CA')

  const cases = [
    ['a wrong secret', { ...valid, token: wrongSecret }, /failed to verify JWS signature/],
    ['an unknown token', { ...valid, token: 'abcdef.0123456789abcdef' }, /could not find a JWS signature/],
    ['an expired token', expired, /could not find a JWS signature|Unauthorized/],
    [
      'the hash of another authority',
      { ...valid, hash: `sha256:${'0'.repeat(64)}` },
      /none of the public keys .* are pinned/
    ]
  ] as const
  for (const [description, { token, hash }, expectedError] of cases) {
    // kubeadm's discovery timeout of five minutes can be shortened only in a configuration file.
    const config = {
      apiVersion: 'kubeadm.k8s.io/v1beta4',
      kind: 'JoinConfiguration',
      discovery: {
        bootstrapToken: { apiServerEndpoint: `${site.controlPlane.address}:${port}`, token, caCertHashes: [hash] }
      },
      timeouts: { discovery: '8s' }
    }
    const { status, stderr } = await node.attempt('cat >join.json; kubeadm join --config join.json', {
      input: JSON.stringify(config)
    })
    t.match([status, stderr], [1, expectedError], `kubeadm rejects ${description}`)
  }
  t.equal(await node.run('find /etc/kubernetes -type f'), '', 'the machine has no credentials')
  t.equal(
    await site.kubectl('get', 'nodes,csr', '-o', 'name'),
    'node/worker-1\n',
    'the cluster has no new Node and no CertificateSigningRequest'
  )
}
