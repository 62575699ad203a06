// Polls configuration files and applies them when they change, as upstream does. An invalid file is logged and changes
// nothing.

import { namedFilesPort } from '../../io/config-and-log-files/index.js'
import { ask, type Flow, sleep } from '../../runtime/actor/index.js'
import { readSettings } from '../yaml/index.js'
import { parseAuthenticationConfig } from './authentication/configuration.js'
import type { RequestAuthenticator } from './authentication/request-authenticator.js'
import type { ServerContext } from './context/actor-protocol.js'
import type { ApiserverSettings } from './options.js'
import { parseEncryptionConfig } from './storage/encryption/configuration.js'
import type { Storage } from './storage/storage-dependencies.js'

type ApplySettings = (value: unknown) => readonly string[]

const readEveryMs = 5_000
const readTimeoutMs = 5_000

/** Polls the configuration files for which the flags enable reloading. */
export function watchSettingsFiles(
  { ctx, transformer }: Storage,
  authenticator: RequestAuthenticator,
  { encryption, authentication }: ApiserverSettings
): void {
  const watch = (path: string | undefined, apply: ApplySettings): void =>
    void (path !== undefined && ctx.run(pollFile(ctx, path, apply)))
  watch(encryption?.file, value => {
    const result = parseEncryptionConfig(value)
    if (result.ok) transformer.configure(result.encryptedResources)
    return result.ok ? [] : result.errors
  })
  watch(authentication?.file, value => {
    const result = parseAuthenticationConfig(value)
    if (result.ok) authenticator.reconfigure(result.configuration)
    return result.ok ? [] : result.faults
  })
}

/** `apply` receives the parsed content of the file and returns its validation errors. */
function* pollFile(ctx: ServerContext, path: string, apply: ApplySettings): Flow<void> {
  for (let previousText = ''; ; yield* sleep('monotonic', readEveryMs)) {
    const result = yield* ask(ctx.port(namedFilesPort), readTimeoutMs, 'read', { path })
    const text = result.ok ? result.value : `# ${result.error.detail}`
    if (text === previousText) continue
    previousText = text
    const problems = result.ok ? parseAndApply(text, apply) : [result.error.detail]
    if (problems.length > 0) ctx.log('settings refused', { path, faults: problems })
  }
}

function parseAndApply(text: string, apply: ApplySettings): readonly string[] {
  try {
    return apply(readSettings(text))
  } catch (error) {
    return [error instanceof Error ? error.message : String(error)]
  }
}
