// System page: the page as it plays a user's system, with that system compiled beside it.

import { readLink } from '../../../lib/page/playground/index.js'
import { compiledName, faultRefusal, loadSystem } from '../../../lib/system/index.js'
import { compile, importCompiled } from '../../../lib/system/node/index.js'
import { failureText } from '../../output.js'
import { builtPage, type Content } from './page-folder.js'

/** What is wrong with the file or the link is said here, and not first in a browser. */
export async function systemPage(file: string, link: string | undefined): Promise<ReadonlyMap<string, Content>> {
  const { name } = loadSystem(await importCompiled(compile(file)))
  const read = readLink(link ?? '')
  if (typeof read === 'object' && 'sim' in read) throw new Error(`this link is to a workload of kabuki's own: leave ${file} out`)
  for (const { deed } of typeof read === 'object' ? read.deeds : []) {
    const refusal = faultRefusal(deed.action)
    if (refusal !== undefined) throw new Error(`this link is not one of ${name}: ${refusal}`)
  }
  return builtPage('system', name).set(compiledName, {
    /** Anew for each request: whoever has changed the file reloads the page. */
    get text() {
      try {
        return compile(file)
      } catch (error) {
        return `throw new Error(${JSON.stringify(failureText(error))})`
      }
    }
  })
}
