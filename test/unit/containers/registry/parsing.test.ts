// Tests the parsing of Docker's configuration, pull Secrets, authentication challenges, manifests and environment
// variables.

import t from 'tap'
import {
  credentialsForImage,
  loginFor,
  parseChallenges,
  parseImage,
  parseImageConfig,
  parseManifest,
  platformOf,
  selectManifest
} from '../../../../lib/containers/registry/index.js'
import { checkTarget, endpointsOf, proxyFor } from '../../../../lib/containers/registry/node/endpoints.js'

const authFor = (username: string) => ({ auth: btoa(`${username}:se:cret\n`) })

t.test("a user's login is used only for its own registry", async t => {
  const auths = {
    'https://index.docker.io/v1/': authFor('hub'),
    'https://A.example/v2/': authFor('a'),
    'a.example:5000': authFor('port'),
    'b.example': {}
  }
  const text = JSON.stringify({
    auths,
    credsStore: 'desktop',
    credHelpers: { 'b.example': 'ecr-login', 'a.example': '' }
  })
  const cases = [
    ['docker.io', 'hub', 'desktop https://index.docker.io/v1/'],
    ['a.example', 'a', undefined],
    ['a.example:5000', 'port', 'desktop a.example:5000'],
    ['b.example', undefined, 'ecr-login b.example'],
    ['a.example.evil.test', undefined, 'desktop a.example.evil.test'],
    ['index.docker.io.evil.test', undefined, 'desktop index.docker.io.evil.test']
  ] as const
  for (const [registry, ...expected] of cases) {
    const { credentials, helper } = loginFor(text, registry)
    t.strictSame([credentials?.username, helper && `${helper.name} ${helper.server}`], expected, registry)
  }
  t.strictSame(loginFor(text, 'a.example').credentials, { username: 'a', password: 'se:cret' })
  t.throws(() => loginFor('{"auths": {"a": {"auth": "secret"},}}', 'a'), {
    message: /^it is not valid JSON at position 35$/
  })
  t.throws(() => loginFor('{"auths": {"a": {"auth": "me:secret"}}}', 'a'), /not user:password in base64/)
})

t.test("pull Secrets match an image as in the kubelet's keyring", async t => {
  const auths = {
    '*.example.com': authFor('glob'),
    'r.example.com': authFor('host'),
    'r.example.com/team': authFor('path'),
    'docker.io': authFor('hub')
  }
  const secrets = [
    '{',
    JSON.stringify({ auths }),
    JSON.stringify({ 'https://r.example.com:5000': { username: 'old', password: 'p' } })
  ]
  const cases = [
    ['r.example.com/team/app', 'path host glob'],
    ['r.example.com/app', 'host glob'],
    ['r.example.com:5000/app', 'old'],
    ['a.b.example.com/app', ''],
    ['nginx', 'hub']
  ] as const
  for (const [image, expected] of cases)
    t.equal(
      credentialsForImage(secrets, image)
        .map(entry => entry.username)
        .join(' '),
      expected,
      image
    )
})

t.test('WWW-Authenticate challenges are parsed', async t => {
  const found = parseChallenges(
    'Basic realm="a, b", BEARER Realm="https://t/x?a=b",service=r.example,scope="repository:a:pull,push",e="\\""'
  )
  t.strictSame(
    found.map(({ scheme, parameters }) => [scheme, Object.fromEntries(parameters)]),
    [
      ['basic', { realm: 'a, b' }],
      ['bearer', { realm: 'https://t/x?a=b', service: 'r.example', scope: 'repository:a:pull,push', e: '"' }]
    ]
  )
})

t.test("the best manifest for this machine's platform is selected from an index", async t => {
  const chosen = (arch: string, platforms: string): string => {
    const entries = platforms.split(' ').map(text => {
      const [os = '', architecture = '', variant = ''] = text.split('/')
      return {
        mediaType: '',
        digest: text,
        size: 0,
        ...(text !== 'any' && { platform: { os, architecture, variant } })
      }
    })
    return selectManifest(entries, platformOf(arch)).digest
  }
  t.equal(chosen('x64', 'unknown/unknown any windows/amd64 linux/amd64/v3 linux/amd64'), 'linux/amd64')
  t.equal(chosen('x64', 'linux/amd64/v3 linux/amd64/v2'), 'linux/amd64/v2')
  t.equal(chosen('arm64', 'linux/arm/v7 linux/arm64/v8'), 'linux/arm64/v8')
  t.equal(chosen('arm', 'linux/arm/v5 linux/arm/v7'), 'linux/arm/v7')
  t.equal(chosen('arm64', 'linux/amd64 any'), 'any')
  t.throws(
    () => chosen('arm64', 'linux/amd64 unknown/unknown'),
    /no match for platform in manifest: .* is for linux\/amd64$/
  )
})

t.test('invalid manifests and non-image artifacts are rejected', async t => {
  const digest = `sha256:${'a'.repeat(64)}`
  const config = { mediaType: 'application/vnd.oci.image.config.v1+json', digest, size: 1 }
  const layer = { mediaType: 'application/vnd.oci.image.layer.v1.tar+gzip', digest, size: 1 }
  const cases = [
    [{ schemaVersion: 1 }, /schema 1/],
    [{ config, layers: [], manifests: [] }, /neither an index nor an image/],
    [{ config: { ...config, mediaType: 'application/vnd.cncf.helm.config.v1+json' } }, /not a runnable image.*helm/],
    [{ config, layers: [{ ...layer, mediaType: `${layer.mediaType}+encrypted` }] }, /not a runnable image/],
    [{ config, layers: [{ ...layer, digest: 'sha256:../../x' }] }, /no SHA-256 or SHA-512 digest/],
    [{ config, layers: [{ ...layer, size: -1 }] }, /no size/]
  ] as const
  for (const [fields, error] of cases)
    t.throws(() => parseManifest(JSON.stringify({ schemaVersion: 2, ...fields })), error)
  t.throws(() => parseImageConfig('{"rootfs": {"diff_ids": []}}', 1), /mismatched image rootfs and manifest layers/)
  t.throws(() => parseImageConfig('{"config": {"Cmd": "sh"}}', 0), /must be a list/)
  t.strictSame(parseImageConfig('{"config": {"Cmd": null, "Volumes": {"/data": {}}}}', 0).config.volumes, ['/data'])
  t.equal(parseImage('a.example:1:x/y'), undefined)
  t.equal(parseImage('[::1]:5000/y')?.repository, '[::1]:5000/y')
})

t.test('endpoints follow the mirror and insecure registry settings, and unsafe redirects are rejected', async t => {
  const env = {
    KABUKI_REGISTRY_MIRRORS: 'https://hub.example/, ghcr.io=http://cache.example:5000/ghcr',
    KABUKI_INSECURE_REGISTRIES: 'lan.example:5000,10.1.0.0/16'
  }
  const cases = [
    ['docker.io', 'https://hub.example/v2/ https://registry-1.docker.io/v2/'],
    ['ghcr.io', 'http://cache.example:5000/v2/ghcr/ https://ghcr.io/v2/'],
    ['k3d.localhost:5000', 'https://k3d.localhost:5000/v2/!'],
    ['[::1]:5000', 'https://[::1]:5000/v2/!'],
    ['127.0.0.1.example', 'https://127.0.0.1.example/v2/'],
    ['lan.example:5000', 'https://lan.example:5000/v2/!'],
    ['lan.example', 'https://lan.example/v2/'],
    ['10.1.2.3', 'https://10.1.2.3/v2/!']
  ] as const
  for (const [registry, expected] of cases)
    t.equal(
      endpointsOf(registry, env)
        .map(({ url, isInsecure }) => `${url}${isInsecure ? '!' : ''}`)
        .join(' '),
      expected
    )
  for (const from of ['r.example', 'localhost:5000'].flatMap(registry => endpointsOf(registry, env))) {
    for (const url of ['https://cdn.example/x', 'http://lan.example:5000/x']) t.ok(checkTarget(new URL(url), from, env))
    for (const url of [
      'http://r.example',
      'http://localhost:1',
      'https://0x7f.1',
      'https://[::ffff:127.0.0.1]',
      'https://0',
      'file:///x'
    ])
      t.throws(() => checkTarget(new URL(url), from, env), /the registry points to/, url)
  }
})

t.test('the proxy is chosen from HTTPS_PROXY and NO_PROXY', async t => {
  const env = {
    https_proxy: 'proxy.example:3128',
    NO_PROXY: 'a.example, .b.example,*.c.example,d.example:5000,10.0.0.0/8'
  }
  const direct = 'a.example x.a.example x.b.example x.c.example d.example:5000 10.1.1.1 localhost:5000 127.0.0.2'.split(
    ' '
  )
  for (const host of direct) t.equal(proxyFor(new URL(`https://${host}`), env), undefined, host)
  for (const host of ['xa.example', 'b.example', 'd.example'])
    t.equal(proxyFor(new URL(`https://${host}`), env)?.port, '3128', host)
  t.equal(proxyFor(new URL('http://e.example'), env), undefined)
  t.throws(
    () => proxyFor(new URL('https://e.example'), { HTTPS_PROXY: 'socks5://p' }),
    /HTTPS_PROXY must be a URL that begins with http/
  )
})
