// Polls configuration files and applies them when they change, as upstream does. An invalid file is logged and changes nothing.

import { namedFilesPort } from '../../io/named-files/index.js'
import { ask, type Flow, sleep } from '../../runtime/actor/index.js'
import { readSettings } from '../yaml/index.js'
import { authenticationOf } from './authentication/configuration.js'
import type { RequestAuthenticator } from './authentication/request-authenticator.js'
import type { ServerContext } from './context/context.js'
import type { ApiserverSettings } from './options.js'
import { encryptedResourcesOf } from './storage/encryption/configuration.js'
import type { Storage } from './storage/storage.js'

type Use = (value: unknown) => readonly string[]

const readEveryMs = 5_000
const readTimeoutMs = 5_000

/** Polls the configuration files for which the flags enable reloading. */
export function followSettings(
  { ctx, transformer }: Storage,
  authenticator: RequestAuthenticator,
  { encryption, authentication }: ApiserverSettings
): void {
  const follow = (path: string | undefined, use: Use): void => void (path !== undefined && ctx.run(followFile(ctx, path, use)))
  follow(encryption?.file, value => {
    const read = encryptedResourcesOf(value)
    if (read.ok) transformer.use(read.sealings)
    return read.ok ? [] : read.faults
  })
  follow(authentication?.file, value => {
    const read = authenticationOf(value)
    if (read.ok) authenticator.use(read.configuration)
    return read.ok ? [] : read.faults
  })
}

/** `use` receives the parsed content of the file and returns its validation errors. */
function* followFile(ctx: ServerContext, path: string, use: Use): Flow<void> {
  for (let before = ''; ; yield* sleep('real', readEveryMs)) {
    const read = yield* ask(ctx.port(namedFilesPort), readTimeoutMs, 'read', { path })
    const text = read.ok ? read.value : `# ${read.error.detail}`
    if (text === before) continue
    before = text
    const faults = read.ok ? used(text, use) : [read.error.detail]
    if (faults.length > 0) ctx.log('settings refused', { path, faults })
  }
}

function used(text: string, use: Use): readonly string[] {
  try {
    return use(readSettings(text))
  } catch (error) {
    return [error instanceof Error ? error.message : String(error)]
  }
}
