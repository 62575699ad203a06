// Tests encryption at rest. The stored format is compatible with kube-apiserver, keys can be rotated, and an object is
// not lost while its key is missing.

import t from 'tap'
import { createLocalGrpcPort } from '../../../../../lib/io/local-grpc/node/port.js'
import type { ApiServer } from '../../../../../lib/kubernetes/apiserver/index.js'
import { type EncryptedResources, parseEncryptionConfig } from '../../../../../lib/kubernetes/apiserver/index.js'
import { providersFor } from '../../../../../lib/kubernetes/apiserver/storage/encryption/configuration.js'
import { skipUnlessUnixSockets } from '../../../../support/prerequisites.js'
import { TestCluster } from '../fixture-cluster.js'
import { FakeKmsPlugin } from '../fixture-kms-plugin.js'

const typeMeta = { apiVersion: 'apiserver.config.k8s.io/v1', kind: 'EncryptionConfiguration' }
const keyOne = { name: 'one', secret: btoa('0123456789abcdef0123456789abcdef') }
const keyTwo = { name: 'two', secret: btoa('fedcba9876543210fedcba9876543210') }

function parseConfig(resources: readonly object[]): EncryptedResources {
  const result = parseEncryptionConfig({ ...typeMeta, resources })
  if (!result.ok) throw new Error(result.errors.join('\n'))
  return result.encryptedResources
}

const kms = (overrides: object = {}) => ({
  kms: { apiVersion: 'v2', name: 'turner', endpoint: 'unix:///nowhere', ...overrides }
})

t.test('errors in an EncryptionConfiguration name the invalid field', async t => {
  const aes = { aescbc: { keys: [keyOne] } }
  const configOf = (resources: readonly string[], ...providers: readonly object[]) => ({
    ...typeMeta,
    resources: [{ resources, providers }]
  })
  for (const [value, expectedError] of [
    [{}, /^apiVersion: must be/],
    [{ ...typeMeta, resources: [] }, /^resources: there must be at least one$/],
    [configOf([], aes), /^resources\[0\]\.resources: there must be at least one$/],
    [configOf(['secrets']), /^resources\[0\]\.providers: there must be at least one$/],
    [
      configOf(['secrets'], kms({ apiVersion: 'v1' })),
      /^resources\[0\]\.providers\[0\]\.kms\.apiVersion: v1 is deprecated/
    ],
    [configOf(['secrets'], kms({ apiVersion: undefined })), /kms\.apiVersion: v1 is deprecated/],
    [configOf(['secrets'], kms({ apiVersion: 'v3' })), /kms\.apiVersion: v3 is not known/],
    [configOf(['secrets'], kms({ cachesize: 5 })), /kms\.cachesize: is not supported in v2/],
    [configOf(['secrets'], kms({ endpoint: 'https://127.0.0.1' })), /kms\.endpoint: must be a Unix socket/],
    [configOf(['secrets'], kms({ name: 'a:b' })), /kms\.name: must not contain/],
    [configOf(['secrets'], kms({ timeout: '0s' })), /kms\.timeout: should be a positive value/],
    [configOf(['secrets'], kms(), kms()), /^resources: duplicate KMS provider name turner/],
    [configOf(['secrets'], { rot13: {} }), /providers\[0\]\.rot13: is not known/],
    [configOf(['secrets'], { ...aes, identity: {} }), /providers\[0\]: must be one of/],
    [configOf(['secrets'], { aescbc: { keys: [] } }), /aescbc\.keys: there must be at least one/],
    [
      configOf(['secrets'], { aescbc: { keys: [{ name: 'a', secret: btoa('short') }] } }),
      /secret: has 5 bytes, and must have 16, 24, 32/
    ],
    [
      configOf(['secrets'], { secretbox: { keys: [{ name: 'a', secret: btoa('0123456789abcdef') }] } }),
      /has 16 bytes, and must have 32/
    ],
    [configOf(['secrets'], { aesgcm: { keys: [{ name: 'a', secret: '*' }] } }), /secret: must be in base64/],
    [configOf(['Secrets'], aes), /lower case/],
    [configOf(['*'], aes), /use/],
    [configOf(['*.*', 'secrets'], aes), /names a resource twice/],
    [configOf(['secrets', 'secrets'], aes), /names a resource twice/],
    [configOf(['events.events.k8s.io'], aes), /use 'events'/],
    [
      {
        ...typeMeta,
        resources: [
          { resources: ['*.*'], providers: [aes] },
          { resources: ['secrets'], providers: [aes] }
        ]
      },
      /is masked by/
    ]
  ] as const) {
    const result = parseEncryptionConfig(value)
    const errors = result.ok ? [] : result.errors
    t.ok(
      errors.some(text => expectedError.test(text)),
      `the expected error is reported for ${JSON.stringify(value)}: ${errors}`
    )
  }
})

t.test('the most specific resource entry selects the encryption providers', async t => {
  const provider = (name: string) => [{ aescbc: { keys: [{ ...keyOne, name }] } }]
  const encryptionRules = parseConfig([
    { resources: ['secrets'], providers: provider('own') },
    { resources: ['*.'], providers: provider('core') },
    { resources: ['*.apps'], providers: provider('apps') },
    { resources: ['*.*'], providers: [{ identity: {} }, ...provider('all')] }
  ])
  for (const [group, resource, prefix] of [
    ['', 'secrets', 'k8s:enc:aescbc:v1:own:'],
    ['', 'pods', 'k8s:enc:aescbc:v1:core:'],
    ['apps', 'deployments', 'k8s:enc:aescbc:v1:apps:'],
    ['shop.example', 'carts', '']
  ] as const)
    t.equal(providersFor(encryptionRules, group, resource)[0]?.prefix, prefix, `${resource}.${group}`)
})

// The values that kube-apiserver 1.34 stored with the key named "one", for a Secret, a ConfigMap and a ServiceAccount
// named default/a.
const upstreamCiphertexts = {
  secrets:
    'azhzOmVuYzphZXNjYmM6djE6b25lOqY2RI+d+AZBxoABnE0vhB4bKrbNz8W+SUR/8OiXm9NY5FwJw576HLawkGZfe5mZOuDIYphUyxtLM3Hpxz' +
    '1cg0842ghdRIdK/jUPjD0WoU4pbgGusZ5k+4pSwbzCd/TAPdkbOkpWAtkTjVK7RJoePXwXxeohmR2CAfApNnpL1CCf2LPfg3dJKm/hjCluxF1b' +
    '67DkWGjzWXf6zo6N169CPyWDMpxmZjsnU/ZtLMd88/9malUp0WqO/1ntAruD1Ykofx/LwLttqXeWH2bJ6TQNswr6IY4y7lLD8QwR0GIN0STpuU' +
    'aEL9FKeB0AxGCap90rZJaZ9ZQ9KDYb9hOsH2iVK5whyP2DsbOFWKtmSy2IBdvIgeHQXiEjPh/3c0+hlUC4ByG5M8qISUwZh51spKpbYxdKr1+a' +
    'F+tSSkrj19z/7bFKqMwgsdRAIehZzDHxrth58YN7sTqIyD+UOW1pC0tHHy0cvntIa4nvQs1pI7CsyuSWGTAfhH27OGbyIH8FngvjpHh6ty+1P6' +
    '6h6tPhszThrpAeWrdCUbbHKpYdF1TKQG3GXcDAxl9SvktelwmUD+kQ9Q==',
  configmaps:
    'azhzOmVuYzphZXNnY206djE6b25lOtZG9BBGnCCVbzFFUwQxveTm7B8HXR9tdlB1mbaiBg9KShvFg8Am0kbLEDlMU+bnBV+3n+CTparyLCZglh' +
    'rdTdAcVpo46Z7tq2eKO57Hsfg40jxemK9Fo/+rECr/eQCElaYJKA6yOBWrKEQlXDNd7bg1NrI8umvhfzLZXQhUokIHE0j+GDk26dLm5gulB6Wa' +
    '7r+3jQjcxkjVuv5Ylu9eElcIv2ZJk4LG6jlt2+OGQUp2ld9CymkkeD1EEmsKMGdVGUxbIUzTyHigJYziMb8IS7Z45ZuKUhhC+opYNEjnkgHvPb' +
    'rGqcJW6/HNUc7JRN6Q9edkX3RXruvzg6KyAgrNORRlxAmFAXPY3bFsWtVBFvSTvLX9PKs7Pis0kGYhr9ZphcB26NXSwtZ++A1pwV7zmPhll5nt' +
    'WRySbqfly6G/6XCj/hdCiIJT9A9605hUFxdR7CqKNASpDwQ+KRY7Gk+G3lN9pvx19SMebfA8WY1ezuDj9sSqCGS9nuTijE2Oful0sZW2m+9VSI' +
    'tX5+dzNDpzKvBJTKJif3Ct',
  serviceaccounts:
    'azhzOmVuYzpzZWNyZXRib3g6djE6b25lOvZ+0yCQFDHVHirlHl2SLJw0Q/eytEgGZgk4E83BikytF1sd2d2Y3MAxwqKLRMTzaoIJF5S4hqmhHt' +
    '8VdR2fHaAkCGv+pmLRMpQCDOWp27qGgj+mEHWDNZfiRrWqjSwd/FaPq/0gkHt4MhEYvLRUDBzoIX2jntcD/Scs/9RsDKAxKLtrqIkiAfUgiUR/' +
    'ohFkFJX1iInx1IAnxABaN1DiUaWSPaAn8k3j/nWwDIRq4Hb6wYLDrei37zu7wU/ZbhyykBWth4NlgfLBozGdch749iDnRFJ+pPrNCNxP'
}

const everyCipher = (key: object) => [
  { resources: ['secrets'], providers: [{ aescbc: { keys: [key] } }, { identity: {} }] },
  { resources: ['configmaps'], providers: [{ aesgcm: { keys: [key] } }] },
  { resources: ['serviceaccounts'], providers: [{ secretbox: { keys: [key] } }] }
]
const secrets = '/api/v1/namespaces/default/secrets'

/** Returns the raw value of a store key as text. */
function readStored(cluster: TestCluster, key: string): string {
  const result = cluster.store.mvcc.range({ key })
  return 'kvs' in result ? Buffer.from(result.kvs[0]?.value ?? []).toString('latin1') : ''
}

function put(cluster: TestCluster, key: string, value: Uint8Array): void {
  cluster.store.mvcc.apply({ type: 'txn', compares: [], success: [{ type: 'put', key, value }], failure: [] })
}

t.test('the server decrypts objects that upstream encrypted, and stores no plain text', async t => {
  const cluster = await TestCluster.start({ settings: { encryption: { sealings: parseConfig(everyCipher(keyOne)) } } })
  t.teardown(() => cluster.close())
  for (const [plural, value] of Object.entries(upstreamCiphertexts))
    put(cluster, `/registry/${plural}/default/a`, Buffer.from(value, 'base64'))
  const getObject = async (plural: string): Promise<object> =>
    (await cluster.get(`/api/v1/namespaces/default/${plural}/a`)).body
  t.hasStrict(await getObject('secrets'), { kind: 'Secret', data: { word: btoa('hush') } })
  t.hasStrict(await getObject('configmaps'), { kind: 'ConfigMap', data: { word: 'hush' } })
  t.hasStrict(await getObject('serviceaccounts'), { kind: 'ServiceAccount', metadata: { name: 'a' } })
  for (const [plural, cipher] of [
    ['secrets', 'aescbc'],
    ['configmaps', 'aesgcm'],
    ['serviceaccounts', 'secretbox']
  ]) {
    const annotations = { word: 'hush-hush' }
    t.equal(
      (await cluster.post(`/api/v1/namespaces/default/${plural}`, { metadata: { name: 'b', annotations } })).status,
      201
    )
    const text = readStored(cluster, `/registry/${plural}/default/b`)
    t.ok(text.startsWith(`k8s:enc:${cipher}:v1:one:`), text.slice(0, 40))
    t.notOk(text.includes('hush'))
    t.hasStrict((await cluster.get(`/api/v1/namespaces/default/${plural}/b`)).body, { metadata: { annotations } })
    const patched = await cluster.patch(`/api/v1/namespaces/default/${plural}/b`, 'merge-patch+json', {
      metadata: { labels: { a: 'b' } }
    })
    t.hasStrict(patched.body, { metadata: { annotations, labels: { a: 'b' } } }, plural)
  }
})

t.test('keys can be rotated, and an object is readable again when its missing key returns', async t => {
  const cluster = await TestCluster.start({ settings: { encryption: { sealings: parseConfig(everyCipher(keyOne)) } } })
  t.teardown(() => cluster.close())
  const { body } = await cluster.post(secrets, { metadata: { name: 'a' }, stringData: { word: 'hush' } })
  const configure = (resources: readonly object[]): void =>
    cluster.servers[0]?.components.storage.transformer.configure(parseConfig(resources))
  delete body.metadata.resourceVersion
  const key = '/registry/secrets/default/a'
  const reloadCache = async (): Promise<void> => {
    const logCount = cluster.host.logged.length
    cluster.servers[0]?.reflector.requestReload()
    await cluster.until('the watch cache is reloaded', () =>
      cluster.host.logged.slice(logCount).some(({ event }) => event.includes('loaded anew'))
    )
  }

  configure([{ resources: ['secrets'], providers: [{ aescbc: { keys: [keyTwo, keyOne] } }] }])
  t.hasStrict(await cluster.get(`${secrets}/a`), { status: 200 })
  t.hasStrict(await cluster.put(`${secrets}/a`, body), { status: 200 })
  t.match(
    readStored(cluster, key),
    /^k8s:enc:aescbc:v1:two:/,
    'an update without changes re-encrypts the object with the new key'
  )

  configure([{ resources: ['secrets'], providers: [{ aescbc: { keys: [{ ...keyOne, name: 'two' }] } }] }])
  await reloadCache()
  const decryptStored = (): Promise<readonly (Uint8Array | null)[]> =>
    new Promise(resolve => {
      const { ctx, transformer } = (cluster.servers[0] as ApiServer).components.storage
      const value = Buffer.from(readStored(cluster, key), 'latin1')
      ctx.run(
        (function* () {
          resolve(
            yield* transformer.decryptHistorical([
              { key, value },
              { key, value: Buffer.from('{}') }
            ])
          )
        })()
      )
    })
  const [undecryptable, plain] = await decryptStored()
  t.equal(undecryptable, null, 'the value cannot be decrypted with the wrong key')
  t.equal(String(plain), '{}')
  const getError = 'Internal error occurred: invalid padding on input'
  const listError = `Internal error occurred: unable to transform key "${key}": invalid padding on input`
  await cluster.until(
    'reading the Secret fails with 500',
    async () => (await cluster.get(`${secrets}/a`)).status === 500
  )
  t.hasStrict((await cluster.get(`${secrets}/a`)).body, { reason: 'InternalError', message: getError })
  t.hasStrict((await cluster.get('/api/v1/secrets')).body, { message: listError })
  t.hasStrict((await cluster.remove(`${secrets}/a`)).body, { message: getError })
  t.hasStrict((await cluster.put(`${secrets}/a`, body)).body, { message: getError })
  t.hasStrict((await cluster.patch(`${secrets}/a`, 'merge-patch+json', {})).body, { message: getError })
  t.hasStrict(await cluster.post(secrets, { metadata: { name: 'a' } }), { status: 409 })
  t.hasStrict(
    await cluster.post(secrets, { metadata: { name: 'b' } }),
    { status: 201 },
    'other Secrets can still be created'
  )

  configure([
    {
      resources: ['secrets'],
      providers: [{ identity: {} }, { aescbc: { keys: [keyTwo, { ...keyOne, name: 'two' }] } }]
    }
  ])
  await reloadCache()
  await cluster.until('the Secret is readable again', async () => (await cluster.get(`${secrets}/a`)).status === 200)
  t.match(String((await decryptStored())[0]), /^\{"kind":"Secret"/)
  t.hasStrict((await cluster.put(`${secrets}/a`, body)).body, { data: { word: btoa('hush') } })
  t.match(
    readStored(cluster, key),
    /^\{"kind":"Secret"/,
    'an update stores the object unencrypted when identity is the first provider'
  )
})

t.test(
  'since 1.37, an undecryptable object is named in list errors and can be removed with an unsafe delete',
  async t => {
    const cluster = await TestCluster.start({ gates: { kubernetesVersion: '1.37' } })
    t.teardown(() => cluster.close())
    const key = '/registry/secrets/default/a'
    put(cluster, key, Buffer.from(upstreamCiphertexts.secrets, 'base64'))
    await cluster.until('listing Secrets fails with 500', async () => (await cluster.get(secrets)).status === 500)
    t.hasStrict((await cluster.get(secrets)).body, {
      reason: 'StoreReadError',
      details: { kind: 'secrets', causes: [{ field: key }] }
    })
    t.match((await cluster.remove(`${secrets}/a`)).body.message, 'StorageError: corrupt object')
    const unsafe = `${secrets}/a?ignoreStoreReadErrorWithClusterBreakingPotential=true`
    t.hasStrict(await cluster.remove(`${unsafe}&dryRun=All`), { status: 200 })
    t.not(readStored(cluster, key), '')
    t.hasStrict(await cluster.remove(unsafe), { status: 200 })
    t.hasStrict(await cluster.post(secrets, { metadata: { name: 'a' } }), { status: 201 })
    t.hasStrict(await cluster.get(secrets), { status: 200 })
  }
)

// The value that kube-apiserver 1.34 stored for the Secret default/a, using this test's KMS plugin and the key
// "key-one".
const upstreamKmsCiphertext =
  'azhzOmVuYzprbXM6djI6dHVybmVyOgrUA9cVLTfOup6DkqSI3l0rXsAOZEKXyt8/ICc2hjLClJ/PQYqoxaZ4rdLTXvRrjmD4jZDbz6Ebdda/TuKA9mIJ2K' +
  'tVkcNEtUnqNvAGeqPhQfICUIxkYZiQ2+PAozA1hcGmwO7OQSKhKkDn6CwhGPGyNpeTh5uNRJUnBqism3g7/C2vgTp3YDZPWUKwc6H5IwQzx8uTob/WYbtI' +
  'rCnUYHm54T/mwBaLcra936TVr1y4kit14uZVud1MeauCK0yfdXMKRVYynmzv+PUk+gVyrXzYAAMJ/883ZspDatQJRpyO/LlA1y0/Hwbi/+TLb0+lOM59VX' +
  'CosNI/uz6Tcu8EBwUCvoQNAjS9L4U2j0HzsVsioYoYVJu6rTg/CqAZh7B2SCLVplHfPe6ZeMxEDftOjaKGo5cJACLorvGJaiKpaSoY99pa2xLtqeg93g4X' +
  'xwKQPCkufcoZxQe1r6h7HTeVnRGlowS9Zix2JmZuwjXmfTbVux4Y8kecEP6SbYqi4G7+pDWpnizn0TGTiAvBPLp/qx1oL9Q8Ix7sCLwq5M5I0LKkXWoheY' +
  'ZfMd2m1kWzVydwTrwMVdJWtzHaNg4Gfry05Dv7TAYshUN57MnNvDFIuEZkB9YCEhdw8xIHa2V5LW9uZRogqyKQrToakjj0bO0c5rXCktfS9tM2wYrvcu8N' +
  'VHwBF6UiGgoQd2F5LmtleXMuZXhhbXBsZRIGdHVybmVkKAE='

t.test(
  'KMS v2 encryption tolerates a short plugin outage and follows key rotation',
  { skip: skipUnlessUnixSockets },
  async t => {
    const plugin = new FakeKmsPlugin('key-one')
    await plugin.start()
    const provider = kms({ endpoint: `unix://${plugin.socket}`, timeout: '500ms' })
    const encryptionRules = parseConfig([{ resources: ['secrets'], providers: [provider, { identity: {} }] }])
    const cluster = await TestCluster.start({
      settings: { encryption: { sealings: encryptionRules } },
      ports: { 'local-grpc': createLocalGrpcPort() }
    })
    t.teardown(() => {
      cluster.close()
      return plugin.close()
    })
    const key = '/registry/secrets/default/a'
    put(cluster, key, Buffer.from(upstreamKmsCiphertext, 'base64'))
    let clockOffsetMs = 0
    cluster.host.nowMs = () => performance.now() + clockOffsetMs
    const createSecret = (name: string) => cluster.post(secrets, { metadata: { name }, stringData: { word: 'hush' } })
    /**
     * Polls a condition while advancing the clock. The clock only moves between requests, because a request in flight
     * would time out.
     */
    const advanceUntil = async (description: string, condition: () => Promise<boolean>): Promise<void> => {
      let lastAdvanceMs = performance.now()
      await cluster.until(description, async () => {
        if (await condition()) return true
        if (performance.now() < lastAdvanceMs + 1_000) return false
        lastAdvanceMs = performance.now()
        clockOffsetMs += 10_000
        return false
      })
    }
    await advanceUntil(
      'the server has a key and can create a Secret',
      async () => (await createSecret('b')).status === 201
    )
    await advanceUntil(
      'the Secret that upstream encrypted is readable',
      async () => (await cluster.get(`${secrets}/a`)).status === 200
    )
    t.hasStrict((await cluster.get(`${secrets}/a`)).body, { data: { word: btoa('hush') } })
    t.match(readStored(cluster, '/registry/secrets/default/b'), /^k8s:enc:kms:v2:turner:(?!.*aHVzaA)/s)
    const countPluginCalls = () => plugin.calls.filter(method => method !== 'Status').length
    const before = countPluginCalls()
    t.equal((await createSecret('c')).status, 201)
    t.equal(countPluginCalls(), before, 'the plugin is not called for each object')
    await advanceUntil(
      'the KMS health check passes',
      async () => (await cluster.get('/healthz/kms-providers')).body === 'ok'
    )

    await plugin.stop()
    clockOffsetMs += 25_000
    const unavailableError =
      /kms-provider-0: failed to perform status section of the healthz check for KMS Provider turner, error: rpc error: code = Dead/
    t.match(await cluster.get('/healthz/kms-providers'), { status: 500, body: unavailableError })
    t.match(await cluster.get('/readyz'), { status: 500, body: /\[-\]kms-providers failed/ })
    t.hasStrict(await cluster.get(`${secrets}/a`), { status: 200 })
    t.equal((await createSecret('d')).status, 201, 'writes continue with the cached key while the plugin is down')
    clockOffsetMs += 180_000
    t.match((await createSecret('e')).body, {
      code: 500,
      message: /encryptedDEKSource with keyID hash "sha256:\w{64}" expired at/
    })
    t.hasStrict(
      await cluster.get(`${secrets}/a`),
      { status: 200 },
      'reads still work after the cached key has expired for writes'
    )

    cluster.startServer(1)
    const getFromSecondServer = (path: string) => cluster.request({ method: 'GET', path }, 'root/test', 1)
    await cluster.until(
      'a newly started server fails to read the Secret',
      async () => (await getFromSecondServer(`${secrets}/a`)).status === 500
    )
    t.match((await getFromSecondServer(`${secrets}/a`)).body, { message: /failed to decrypt DEK, error: rpc error/ })
    plugin.keyId = 'key-two'
    await plugin.start()
    await advanceUntil(
      'the second server can read the Secret',
      async () => (await getFromSecondServer(`${secrets}/a`)).status === 200
    )
    await advanceUntil(
      'the server has a new key and can create a Secret',
      async () => (await createSecret('f')).status === 201
    )
    const { body } = await cluster.get(`${secrets}/a`)
    t.match(readStored(cluster, key), 'key-one')
    t.hasStrict(await cluster.put(`${secrets}/a`, body), { status: 200 })
    t.match(readStored(cluster, key), 'key-two', 'an update without changes re-encrypts the object with the new key')
  }
)
