// Builds the playground for a user's system, with the compiled system as one of its files.

import { readLink } from '../../../lib/dashboard/playground/index.js'
import { compiledName, faultRefusal, loadSystem } from '../../../lib/user-actors/index.js'
import { compile, importCompiled } from '../../../lib/user-actors/node/index.js'
import { failureText } from '../../output.js'
import { builtPage, type Content } from './page-folder.js'

/** Reports errors in the file or the link here, before a browser opens. */
export async function systemPage(file: string, link: string | undefined): Promise<ReadonlyMap<string, Content>> {
  const { name } = loadSystem(await importCompiled(compile(file)))
  const read = readLink(link ?? '')
  if (typeof read === 'object' && 'sim' in read) throw new Error(`this link is for a built-in workload: remove ${file} from the command`)
  for (const { deed } of typeof read === 'object' ? read.deeds : []) {
    const refusal = faultRefusal(deed.action)
    if (refusal !== undefined) throw new Error(`this link does not belong to ${name}: ${refusal}`)
  }
  return builtPage('system', name).set(compiledName, {
    /** Compiled on every request, so that reloading the playground picks up edits. */
    get text() {
      try {
        return compile(file)
      } catch (error) {
        return `throw new Error(${JSON.stringify(failureText(error))})`
      }
    }
  })
}
