// Tests that the real and the simulated crypto port give the same guarantees.

import { createPublicKey, generateKeyPairSync, X509Certificate } from 'node:crypto'
import t from 'tap'
import {
  type CryptoProtocol,
  concurrentHashesMax,
  cryptoPort,
  type IssuedCertificate,
  type PublicKey
} from '../../../../lib/io/crypto/index.js'
import { createCryptoPort } from '../../../../lib/io/crypto/node/port.js'
import { makeAuthority } from '../../../../lib/io/crypto/node/x509/index.js'
import { storePorts } from '../../../../lib/io/simulated/index.js'
import { type Actor, ask, type Flow, type Outcome, type Ref } from '../../../../lib/runtime/actor/index.js'
import { World } from '../../../../lib/runtime/sim/index.js'
import { afterFile } from '../../../support/after-file.js'
import { isLong } from '../../../support/long.js'
import { PortHarness } from '../port-harness.js'

type Ask = <T>(type: keyof CryptoProtocol, body?: object) => Promise<Outcome<T>>

interface Owner {
  pass(request: { readonly type: keyof CryptoProtocol; readonly body?: object }): Outcome<unknown>
}
const owner: Actor<Owner, undefined, null> = {
  name: 'owner',
  ports: [cryptoPort],
  init: () => null,
  on: {
    *pass(ctx, _state, { type, body }): Flow<Outcome<unknown>> {
      return yield* ask(ctx.port(cryptoPort), 10_000, type as 'hash', body as never)
    }
  }
}

function simulated(seed: number): Ask {
  const world = new World({ seed, ports: storePorts })
  const address = 'control-0/owner' as string as Ref<Owner>
  world.start(address, owner, undefined)
  return async <T>(type: keyof CryptoProtocol, body?: object) => {
    const reply = world.client.call(address, 20_000, 'pass', { type, ...(body === undefined ? {} : { body }) })
    if (!reply.ok) throw new Error(reply.error.detail)
    return reply.value as Outcome<T>
  }
}

const harness = await PortHarness.start('secrets', async () => createCryptoPort, {})
afterFile(() => harness.kill())
const real: Ask = (type, body) => harness.ask(type, body)

for (const [name, askPort] of [
  ['real', real],
  ['simulated', simulated(1)]
] as const) {
  t.test(
    `${name}: a password hash matches only its password, is salted, and does not contain the password`,
    async t => {
      const call = async <T>(type: keyof CryptoProtocol, body?: object): Promise<T> => {
        const outcome = await askPort<T>(type, body)
        if (!outcome.ok) throw new Error(outcome.error.detail)
        return outcome.value
      }
      // A random hash could contain a short password by chance, but never one with a space.
      for (const password of ['', 'p w', 'ü\u{1f600}', 'x'.repeat(1_000)]) {
        const [first, second] = [await call<string>('hash', { password }), await call<string>('hash', { password })]
        t.not(first, second)
        t.match(first, /^[\x21-\x7e]+$/)
        if (password !== '') t.notOk(first.includes(password))
        t.equal(await call('matches', { password, hash: first }), true)
        t.equal(await call('matches', { password: `${password}.`, hash: first }), false)
      }
      for (const hash of [
        '',
        'x',
        '$2a$10$abcdefghijklmnopqrstuv',
        'scrypt$16384$8$1$AAAA$',
        'scrypt$999999$99$9$AAAA$AAAA'
      ])
        t.equal(await call('matches', { password: '', hash }), false, hash)
      const tokens = await Promise.all(Array.from({ length: 100 }, () => call<string>('token')))
      t.equal(new Set(tokens).size, 100)
      for (const token of tokens.slice(0, 5)) t.match(token, /^[a-zA-Z]{20}$/)
    }
  )
}

const keyPem = generateKeyPairSync('ec', { namedCurve: 'P-256' })
  .privateKey.export({ type: 'pkcs8', format: 'pem' })
  .toString()
for (const [name, askPort] of [
  ['real', real],
  ['simulated', simulated(1)]
] as const) {
  t.test(`${name}: a signature verifies only for the text that was signed`, async t => {
    const signed = await askPort<string>('sign', { keyPem, text: 'a' })
    const signature = signed.ok ? signed.value : ''
    t.strictSame(await askPort('isSigned', { keyPem, text: 'a', signature }), { ok: true, value: true })
    t.strictSame(await askPort('isSigned', { keyPem, text: 'b', signature }), { ok: true, value: false })
    const publicKey = await askPort<PublicKey>('publicKey', { keyPem })
    const { id = '', jwk = {}, algorithm } = publicKey.ok ? publicKey.value : {}
    for (const part of [id, jwk.x, jwk.y]) t.match(part, /^[\w-]{43,}$/)
    t.equal(algorithm, 'ES256')
  })
}

t.test('real: RSA keys can sign, and unsupported curves are rejected', async t => {
  const pemOf = (key: KeyObject): string => key.export({ type: 'pkcs8', format: 'pem' }).toString()
  const rsa = pemOf(generateKeyPairSync('rsa', { modulusLength: 2048 }).privateKey)
  const signed = await real<string>('sign', { keyPem: rsa, text: 'a' })
  t.strictSame(await real('isSigned', { keyPem: rsa, text: 'a', signature: signed.ok ? signed.value : '' }), {
    ok: true,
    value: true
  })
  const publicPem = createPublicKey(rsa).export({ type: 'spki', format: 'pem' })
  t.strictSame(
    await real('isSigned', { keyPem: publicPem, text: 'b', signature: 'x' }),
    { ok: true, value: false },
    'a signature can be checked with the public key alone'
  )
  t.match(await real('certificate', { hosts: ['web', '127.0.0.1'] }), {
    ok: true,
    value: { certPem: /BEGIN CERT/, keyPem: /PRIVATE/ }
  })
  t.hasStrict(await real('publicKey', { keyPem: rsa }), {
    ok: true,
    value: { algorithm: 'RS256', jwk: { kty: 'RSA', e: 'AQAB' } }
  })
  const other = pemOf(generateKeyPairSync('ec', { namedCurve: 'P-384' }).privateKey)
  t.hasStrict(await real('publicKey', { keyPem: other }), { ok: false, error: { code: 'invalid' } })
})

t.test('real: an invalid key is rejected', async t => {
  for (const type of ['sign', 'publicKey'] as const)
    t.hasStrict(await real(type, { keyPem: 'none', text: 'a' }), { ok: false, error: { code: 'invalid' } })
})

const requestPem = [
  '-----BEGIN CERTIFICATE REQUEST-----',
  'MIHZMIGAAgEAMB4xDTALBgNVBAoMBGRldnMxDTALBgNVBAMMBGphbmUwWTATBgcqhkjOPQIBBggqhkjOPQMBBwNCAASfW1/IuIQcG2OkwZLgdoh1q4wiRrlN',
  'Ir4VFol8gcjPsp7mqYSUt9qH7tOFpOkF5E18D9D3Uli0Xjd9zvvW1wzYoAAwCgYIKoZIzj0EAwIDSAAwRQIgKT8+Fc4wKnmxg2qsfqPRNW+W+NftlTZTCkOi',
  '8EhP2CkCIQCKXPRRoOntg6nAo5i80yVV0F1NLMVzjnITjtgnRbCnfg==',
  '-----END CERTIFICATE REQUEST-----'
].join('\n')

t.test('real: a certificate matches its CSR and expires no later than its CA', async t => {
  const [fromMs, endMs] = [Date.parse('2026-01-01'), Date.parse('2027-01-01')]
  const authority = makeAuthority({ notBefore: new Date(fromMs), notAfter: new Date(endMs) })
  const order = { authority, requestPem, usages: ['client auth'], fromMs, untilMs: endMs + 1e9 }
  const result = await real<string>('certify', order)
  const certificate = new X509Certificate(result.ok ? result.value : '')
  t.equal(certificate.subject, 'O=devs\nCN=jane')
  t.equal(Date.parse(certificate.validTo), endMs)
  t.strictSame(certificate.keyUsage, ['1.3.6.1.5.5.7.3.2'], 'the certificate is for client authentication')
  t.ok(certificate.verify(createPublicKey(authority.certPem)))
  for (const malformed of ['none', requestPem.replace('MI', 'MA')])
    t.hasStrict(await real('certify', { ...order, requestPem: malformed }), { ok: false, error: { code: 'invalid' } })
})

t.test('real: an issued certificate matches its spec and chains to its CA', async t => {
  const fromMs = Math.floor(Date.now() / 1000) * 1000
  const order = {
    subject: { commonName: ['web'], organizations: ['a', 'b'] },
    names: [
      { kind: 'dns', value: 'web.shop.svc' },
      { kind: 'ip', value: '127.0.0.1' },
      { kind: 'uri', value: 'spiffe://shop/web' }
    ],
    isAuthority: false,
    usages: ['digital signature', 'server auth'],
    key: { algorithm: 'RSA', sizeBits: 2048, encoding: 'PKCS1' },
    fromMs,
    untilMs: fromMs + 3_600_000
  } as const
  const issue = async (overrides: object): Promise<IssuedCertificate> => {
    const result = await real<IssuedCertificate>('issue', { ...order, ...overrides })
    if (!result.ok) throw new Error(result.error.detail)
    return result.value
  }
  const facts = { fromMs, untilMs: order.untilMs, isAuthority: false }
  const selfSigned = await issue({})
  t.match(selfSigned, { keyPem: /BEGIN RSA/, caPem: selfSigned.certPem })
  t.hasStrict(new X509Certificate(selfSigned.certPem), {
    subject: 'O=a + O=b\nCN=web',
    keyUsage: ['1.3.6.1.5.5.7.3.1']
  })
  t.equal(
    new X509Certificate(selfSigned.certPem).subjectAltName,
    'DNS:web.shop.svc, IP Address:127.0.0.1, URI:spiffe://shop/web'
  )
  t.strictSame(await real('examine', { ...selfSigned, order }), { ok: true, value: { ...facts, differs: [] } })

  const others: Record<string, object> = {
    subject: { subject: { commonName: ['web'] } },
    names: { names: [] },
    usages: { usages: ['server auth'] },
    key: { key: { algorithm: 'ECDSA', sizeBits: 256 } }
  }
  for (const [part, overrides] of Object.entries(others))
    t.strictSame(
      await real('examine', { ...selfSigned, order: { ...order, ...overrides } }),
      { ok: true, value: { ...facts, differs: [part] } },
      part
    )

  // The CA may have any type of key, and the chain never includes the root.
  for (const [algorithm, sizeBits] of [
    ['RSA', isLong ? 3072 : 2048],
    ['ECDSA', 256],
    ['ECDSA', 384],
    ['ECDSA', 521],
    ['Ed25519', 0]
  ] as const) {
    const authority = { subject: { commonName: ['ca'] }, names: [], usages: [], isAuthority: true }
    const key = { algorithm, sizeBits, encoding: 'PKCS8' }
    const root = await issue({ ...authority, key })
    const middle = await issue({ ...authority, subject: { commonName: ['middle'] }, authority: root, key })
    const leaf = await issue({ authority: middle, key: { ...key, keyPem: selfSigned.keyPem } })
    const name = `${algorithm} ${sizeBits}`
    t.ok(new X509Certificate(middle.certPem).verify(createPublicKey(root.certPem)), name)
    t.ok(new X509Certificate(leaf.certPem).checkIssued(new X509Certificate(middle.certPem)), name)
    t.equal(leaf.certPem.match(/BEGIN/g)?.length, 2, 'the chain includes the intermediate certificate')
    t.equal(leaf.caPem, root.certPem, 'caPem is the root certificate')
    t.equal(createPublicKey(leaf.certPem).equals(createPublicKey(selfSigned.certPem)), true, 'a provided key is reused')
  }
  for (const invalidSpec of [
    { usages: ['flying'] },
    { key: { algorithm: 'ECDSA', sizeBits: 1 } },
    { names: [{ kind: 'ip', value: 'x' }] }
  ])
    t.hasStrict(await real('issue', { ...order, ...invalidSpec }), { ok: false, error: { code: 'invalid' } })
  const other = await issue({})
  t.hasStrict(await real('examine', { certPem: selfSigned.certPem, keyPem: other.keyPem }), {
    ok: false,
    error: { code: 'invalid' }
  })
})

t.test('real: hashes beyond the concurrency limit are rejected', async t => {
  const outcomes = await Promise.all(
    Array.from({ length: concurrentHashesMax + 3 }, () => real<string>('hash', { password: 'pw' }))
  )
  t.equal(outcomes.filter(({ ok }) => ok).length, concurrentHashesMax)
  for (const outcome of outcomes.slice(concurrentHashesMax))
    t.hasStrict(outcome, { ok: false, error: { code: 'overloaded', definite: true } })
  t.hasStrict(
    await real('hash', { password: 'pw' }),
    { ok: true },
    'hashing works again once the earlier hashes are done'
  )
})

t.test('simulated: the seed determines the generated tokens', async t => {
  const tokenOf = async (seed: number): Promise<unknown> => await simulated(seed)('token')
  t.strictSame(await tokenOf(3), await tokenOf(3))
  t.strictNotSame(await tokenOf(3), await tokenOf(4))
})
