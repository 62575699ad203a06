// Builds the playground for a user's system, with the compiled system as one of its files.

import { readLink } from '../../../lib/tools/dashboard/playground/index.js'
import { compiledModuleName, loadSystem, unsupportedFaultMessage } from '../../../lib/tools/user-actors/index.js'
import { compile, importCompiled } from '../../../lib/tools/user-actors/node/index.js'
import { describeError } from '../../output.js'
import { loadBuiltSite, type SiteFile } from './static-site.js'

/** Reports errors in the file or the link here, before a browser opens. */
export async function systemSite(file: string, link: string | undefined): Promise<ReadonlyMap<string, SiteFile>> {
  const { name } = loadSystem(await importCompiled(compile(file)))
  const parsed = readLink(link ?? '')
  if (typeof parsed === 'object' && 'sim' in parsed)
    throw new Error(`this link is for a built-in workload: remove ${file} from the command`)
  for (const { deed } of typeof parsed === 'object' ? parsed.deeds : []) {
    const rejection = unsupportedFaultMessage(deed.action)
    if (rejection !== undefined) throw new Error(`this link does not belong to ${name}: ${rejection}`)
  }
  return loadBuiltSite('system', name).set(compiledModuleName, {
    /** Compiled on every request, so that reloading the playground picks up edits. */
    get text() {
      try {
        return compile(file)
      } catch (error) {
        return `throw new Error(${JSON.stringify(describeError(error))})`
      }
    }
  })
}
