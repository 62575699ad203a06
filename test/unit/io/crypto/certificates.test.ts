// Tests the generated certificates by parsing them with Node's OpenSSL and checking their chains, names and requests.

import { createPrivateKey, createPublicKey, X509Certificate } from 'node:crypto'
import t from 'tap'
import { makeAuthority, makeLeaf, signCsr } from '../../../../lib/io/crypto/node/x509/index.js'
import { formatPem } from '../../../../lib/runtime/std/index.js'

const period = { notBefore: new Date('2026-01-01T00:00:00Z'), notAfter: new Date('2051-02-03T04:05:06Z') }

t.test('a generated CA signs valid server and client certificates', async t => {
  const authority = makeAuthority(period)
  const signer = new X509Certificate(authority.certPem)
  t.ok(signer.ca && signer.checkIssued(signer) && signer.verify(signer.publicKey))
  t.equal(Date.parse(signer.validTo), period.notAfter.getTime())
  const hosts = ['localhost', '*.web.test', '127.0.0.1', '::1', 'fd00:1::2:3', '::ffff:10.0.0.1', '1:2:3:4:5:6:7:8']
  const server = makeLeaf(authority, { commonName: 'sérver', organizations: ['one', 'two'], hosts }, period)
  const certificate = new X509Certificate(server.certPem)
  t.equal(certificate.subject, 'O=one\nO=two\nCN=sérver')
  t.ok(!certificate.ca && certificate.checkIssued(signer) && certificate.verify(signer.publicKey))
  t.ok(certificate.checkPrivateKey(createPrivateKey(server.keyPem)))
  t.strictSame(certificate.keyUsage, ['1.3.6.1.5.5.7.3.1'])
  for (const host of hosts)
    t.ok(
      host.includes(':') || host === '127.0.0.1'
        ? certificate.checkIP(host)
        : certificate.checkHost(host.replace('*', 'a')),
      host
    )
  t.notOk(certificate.checkIP('::2'))
  t.throws(() => makeLeaf(authority, { commonName: '', organizations: [], hosts: ['š.test'] }, period), /IA5String/)
  const client = new X509Certificate(
    makeLeaf(authority, { commonName: 'me', organizations: [], hosts: [] }, period).certPem
  )
  t.strictSame([client.subject, client.subjectAltName, client.keyUsage], ['CN=me', undefined, ['1.3.6.1.5.5.7.3.2']])
})

t.test('a certificate keeps the subject and alternative names of its CSR', async t => {
  const authority = makeAuthority(period)
  const request = {
    authority,
    requestPem,
    usages: ['digital signature', 'server auth', 'client auth'],
    fromMs: 0,
    untilMs: 1e12
  }
  const certificate = new X509Certificate(signCsr(request))
  t.hasStrict(certificate, {
    subject: 'O=system:nodes\nCN=system:node:a',
    subjectAltName: 'DNS:a.test, IP Address:10.0.0.7'
  })
  t.ok(certificate.verify(createPublicKey(authority.certPem)))
  t.equal(Date.parse(certificate.validTo), 1e12)
  const body = requestPem.split('\n').slice(1, -1).join('')
  const bytes = Buffer.from(body, 'base64')
  const pemOf = (der: Buffer) => formatPem({ type: 'CERTIFICATE REQUEST', bytes: der })
  const withTrailingData = pemOf(Buffer.concat([bytes, Buffer.of(5, 0)]))
  bytes[50] = (bytes[50] as number) ^ 1 // Corrupts the subject.
  t.throws(() => signCsr({ ...request, requestPem: pemOf(bytes) }), {
    message: 'the request is not signed by its own key'
  })
  for (const text of ['', pemOf(Buffer.of(0x30, 0)), withTrailingData, authority.certPem])
    t.throws(() => signCsr({ ...request, requestPem: text }), text)
})

/** A request for a P-384 key, made with `openssl req`. */
const requestPem = `-----BEGIN CERTIFICATE REQUEST-----
MIIBUDCB2AIBADAvMRUwEwYDVQQKDAxzeXN0ZW06bm9kZXMxFjAUBgNVBAMMDXN5
c3RlbTpub2RlOmEwdjAQBgcqhkjOPQIBBgUrgQQAIgNiAAQ9tMb4omklWn5xYajZ
6mKGYI8Jmw6AJBJHU6vu84tkd/3Rf728Pjn9m7xZzGA7fO7/yRmCgJ0tDffcMbsn
bgWROMRi40EqN8JsyfzwInFiAWhDuZHLLVGD85E2RuI52NCgKjAoBgkqhkiG9w0B
CQ4xGzAZMBcGA1UdEQQQMA6CBmEudGVzdIcECgAABzAKBggqhkjOPQQDAgNnADBk
AjA3qHSJq2799s2Khg8IpqyHE8eWYd/D10n2yZxhGQvhpV4aMd3cRljKtdNr6UaX
ATECMERCgERwLgrpazosirtNJhfkHi3DCU6LtnPL33ioZvzBvHNK7nJX7yQHteWw
jTuIMQ==
-----END CERTIFICATE REQUEST-----`
