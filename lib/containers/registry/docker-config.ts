// Parses the format of `~/.docker/config.json`, which imagePullSecrets also use.
//
// Credentials are returned only for the registry that they are stored under, and error messages never quote the file.

import { binaryOfBase64, decodeBase64, matchesGlob, splitHostPort, utf8Text } from '../../runtime/std/index.js'
import { fieldsOf, objectIn } from './manifest.js'
import { parseImage, splitRepository } from './reference.js'

/** The credentials for one registry, like `AuthConfig` in the CRI. */
export interface Credentials {
  readonly username?: string
  readonly password?: string
  /** An OAuth 2 refresh token. */
  readonly identityToken?: string
  /** A bearer token, which is sent unchanged. */
  readonly registryToken?: string
}

/** The sources of the user's credentials for a registry. */
export interface Login {
  /** If set, `docker-credential-NAME` is tried first, with `server` as its input. */
  readonly helper: { readonly name: string; readonly server: string } | undefined
  readonly credentials: Credentials | undefined
}

const hubServer = 'https://index.docker.io/v1/'
const hubHosts = ['index.docker.io', 'registry-1.docker.io']

/** Finds a registry's login as the `docker` command does. Throws if the text is not a valid configuration. */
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
 * Returns the credentials that match an image, most specific first, like the kubelet's keyring
 * (pkg/credentialprovider). A key may have a path, and `*` wildcards in its host. Each of `secrets` is the text of a
 * `.dockerconfigjson` or `.dockercfg`, and invalid ones are skipped.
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

/** Decodes an `auth` field. It strips the trailing line break that `echo user:password | base64` adds. */
function pairIn(auth: string): readonly string[] {
  const pair = binaryOfBase64(auth) === undefined ? null : /^([^:]*):(.*)$/s.exec(utf8Text(decodeBase64(auth)))
  if (pair === null) throw new Error('an "auth" in it is not user:password in base64')
  return [pair[1] ?? '', (pair[2] ?? '').replace(/\r?\n$/, '')]
}
