// Implements `kabuki controller add` and `kabuki controller remove`. The controller's file is compiled and checked
// here. The cluster receives the code and never reads the file.

import type { ControllerChanged, NewController } from '../../../lib/hosts/threads/index.js'
import { validateController } from '../../../lib/tools/user-actors/controller/index.js'
import { ModuleInstance } from '../../../lib/tools/user-actors/index.js'
import { compile, importCompiled } from '../../../lib/tools/user-actors/node/index.js'
import { type CommandOptions, callCluster, printResult } from '../control-client.js'

const timeoutMs = 120_000
/** The control socket accepts requests of up to 1 MiB. */
const requestBytesMax = 1_000_000

export async function add(file: string, options: CommandOptions): Promise<void> {
  const module = compile(file)
  const { exported } = new ModuleInstance(await importCompiled(module), () => undefined)
  const request: NewController = { ...readDeclaration(file, exported), module }
  if (Buffer.byteLength(JSON.stringify(request)) > requestBytesMax)
    throw new Error(
      `${file} is larger than ${requestBytesMax / 1e6} MB with its imports: move large data into cluster objects`
    )
  await requestChange('addController', request, options)
}

export const remove = (name: string, options: CommandOptions): Promise<void> =>
  requestChange('removeController', { name }, options)

function readDeclaration(file: string, exported: unknown): Omit<NewController, 'module'> {
  try {
    const { reconcile: _, ...declared } = validateController(exported)
    return declared
  } catch (error) {
    throw new Error(`${file}: ${(error as Error).message}`)
  }
}

async function requestChange(method: string, params: object, options: CommandOptions): Promise<void> {
  const changed = await callCluster<ControllerChanged>(options, method, params, timeoutMs)
  printResult(options, changed, changed.done)
}
