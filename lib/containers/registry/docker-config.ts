// Docker's configuration: `~/.docker/config.json`, which is also what an imagePullSecret holds.
//
// Guarantee: credentials are given only for the registry that they are filed under, and no error quotes the file.

import { binaryOfBase64, decodeBase64, matchesGlob, splitHostPort, utf8Text } from '../../runtime/std/index.js'
import { fieldsOf, objectIn } from './manifest.js'
import { parseImage, splitRepository } from './reference.js'

/** For one registry. As `AuthConfig` of CRI. */
export interface Credentials {
  readonly username?: string
  readonly password?: string
  /** A refresh token of OAuth 2. */
  readonly identityToken?: string
  /** A bearer token, sent as it is. */
  readonly registryToken?: string
}

/** Where the user's credentials for a registry are. */
export interface Login {
  /** Ask `docker-credential-NAME` for `server` first. */
  readonly helper: { readonly name: string; readonly server: string } | undefined
  readonly credentials: Credentials | undefined
}

const hubServer = 'https://index.docker.io/v1/'
const hubHosts = ['index.docker.io', 'registry-1.docker.io']

/** As the `docker` command reads its file. Throws if the text is no configuration. */
export function loginFor(text: string, registry: string): Login {
  const config = fieldsOf(text.trim() === '' ? {} : objectIn(text, 'it'))
  const { host } = placeOf(registry)
  const server = host === 'docker.io' ? hubServer : registry
  const filed = (section: string): unknown => {
    const entries = entriesOf(config[section])
    return (entries.find(([key]) => key === server) ?? entries.find(([key]) => placeOf(key).host === host))?.[1]
  }
  const name = filed('credhelpers') ?? config.credsstore
  return { helper: typeof name === 'string' && name !== '' ? { name, server } : undefined, credentials: credentialsOf(filed('auths')) }
}

/**
 * Those that fit an image, the most specific first, as the kubelet's keyring has it (pkg/credentialprovider): a key may have `*` for
 * parts of the host, and a path. `secrets`: texts of `.dockerconfigjson` or `.dockercfg`; one that cannot be read is passed over.
 */
export function credentialsIn(secrets: readonly string[], image: string): readonly Credentials[] {
  const repository = parseImage(image)?.repository
  if (repository === undefined) return []
  const [registry, path] = splitRepository(repository)
  return secrets
    .flatMap(entriesIn)
    .filter(({ place }) => fits(place.host, placeOf(registry).host) && path.startsWith(place.path))
    .sort(
      (one, other) => other.place.path.length - one.place.path.length || +one.place.host.includes('*') - +other.place.host.includes('*')
    )
    .flatMap(({ credentials }) => credentials ?? [])
}

function entriesIn(secret: string) {
  try {
    const config = objectIn(secret, 'it')
    return entriesOf(fieldsOf(config).auths ?? config).map(([key, entry]) => ({ place: placeOf(key), credentials: credentialsOf(entry) }))
  } catch {
    return []
  }
}

const entriesOf = (section: unknown): [string, unknown][] => (typeof section === 'object' ? Object.entries(section ?? {}) : [])

function placeOf(key: string): { readonly host: string; readonly path: string } {
  const [, written = '', path = ''] = /^(?:https?:\/\/)?([^/]*)(?:\/v[12](?=\/|$))?\/?(.*)$/s.exec(key.trim()) ?? []
  const host = written.toLowerCase()
  return { host: hubHosts.includes(host) ? 'docker.io' : host, path }
}

function fits(pattern: string, registry: string): boolean {
  const split = (text: string): readonly [string, string] => (/:\d+$/.test(text) ? splitHostPort(text) : [text, ''])
  const [[globs, globPort], [host, port]] = [split(pattern), split(registry)]
  const [wanted, parts] = [globs.split('.'), host.split('.')]
  return globPort === port && wanted.length === parts.length && wanted.every((glob, index) => matchesGlob(glob, parts[index] ?? ''))
}

function credentialsOf(entry: unknown): Credentials | undefined {
  const fields = fieldsOf(entry)
  const text = (name: string): string | undefined => (typeof fields[name] === 'string' && fields[name] !== '' ? fields[name] : undefined)
  const auth = text('auth')?.replace(/\s/g, '')
  const pair = auth === undefined ? [text('username'), text('password')] : pairIn(auth)
  const found = { username: pair[0], password: pair[1], identityToken: text('identitytoken'), registryToken: text('registrytoken') }
  const given = Object.entries(found).filter(([, value]) => value !== undefined)
  return given.length > 0 ? Object.fromEntries(given) : undefined
}

/** `echo user:password | base64` leaves a line break, which no password ends with. */
function pairIn(auth: string): readonly string[] {
  const pair = binaryOfBase64(auth) === undefined ? null : /^([^:]*):(.*)$/s.exec(utf8Text(decodeBase64(auth)))
  if (pair === null) throw new Error('an "auth" in it is not user:password in base64')
  return [pair[1] ?? '', (pair[2] ?? '').replace(/\r?\n$/, '')]
}
