// Loads an example of `kabuki/actors` for the playground's tests, and finds its first failing run as `kabuki sim` does.

import { fileURLToPath } from 'node:url'
import { supervisorOf } from '../../../../../actors/supervisor.js'
import { formatLink } from '../../../../../lib/tools/dashboard/playground/index.js'
import { loadSystem, simulate } from '../../../../../lib/tools/user-actors/index.js'
import { compile, importCompiled } from '../../../../../lib/tools/user-actors/node/index.js'

const seedsMax = 200

export const exampleFile = (name: string): string =>
  fileURLToPath(new URL(`../../../../../../examples/actors/${name}.ts`, import.meta.url))

export async function findFailingRun(file: string) {
  const system = loadSystem(await importCompiled(compile(file)))
  for (let seed = 1; seed <= seedsMax; seed++) {
    const { verdict, strikes } = simulate(system, supervisorOf, seed)
    const { failure } = verdict
    if (failure !== undefined)
      return { system, failure, link: `#${formatLink({ seed, deeds: strikes, at: { atUs: failure.atUs } })}` }
  }
  throw new Error(`${file} passes ${seedsMax} seeds`)
}
