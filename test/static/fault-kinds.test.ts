// Checks that the code which runs and reports every fault asks the catalogue about a kind, instead of knowing its name.

import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import t from 'tap'
import { catalogue } from '../../lib/faults/index.js'

const root = fileURLToPath(new URL('../../../', import.meta.url))
const genericFiles = [
  'lib/faults/{.,targets,threads,sim,random}/*.ts',
  'lib/hosts/threads/faults/*.ts',
  'lib/hosts/simulator/experiment/*.ts',
  'lib/tools/chaos/{experiment,runner}/*.ts'
]
const exceptions = {
  'lib/faults/sim/nemesis.ts': 'it corrupts each disk at most once',
  'lib/tools/chaos/experiment/measure-parser.ts': 'a step can count the requests of a flood',
  'lib/tools/chaos/runner/fault-injector.ts': 'a random fail-probe needs a pod with a probe'
}

// `heal`, `resume` and `release` are the operations that this code implements.
const name = `'(${catalogue.flatMap(kind => (kind.endsFaults ? [] : kind.name)).join('|')})'`
const specialCase = new RegExp(String.raw`\baction [!=]== ${name}|\[${name}, ${name}`)

t.test('the rule finds a comparison and a list of names, but not an action of a host', async t => {
  t.match("fault.action === 'flood'", specialCase)
  t.match("['kill', 'stop'].includes(action)", specialCase)
  t.notMatch("action.act === 'kill'", specialCase)
})

t.test('generic code has no special case for a kind of fault', async t => {
  const files = globSync(genericFiles, { cwd: root }).map(path => path.replaceAll('\\', '/'))
  const found = files.filter(path => specialCase.test(readFileSync(join(root, path), 'utf8')))
  t.strictSame(found.sort(), Object.keys(exceptions), 'for any other file, give the kind a trait or a method')
})
