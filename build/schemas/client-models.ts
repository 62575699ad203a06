// Extracts upstream's OpenAPI descriptions from the source text of the JavaScript client's generated classes.
//
// The generator of those classes drops the description of any property whose type is another model.

import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { packageDirectory } from '../kubectl-helm-binaries.js'

/** The release of `@kubernetes/client-node` that was generated from Kubernetes 1.34. Later ones describe other APIs. */
export const clientPackage = 'kubernetes-1.34-client'

export interface ClientModel {
  readonly description: string
  /** Property descriptions, by JSON name. */
  readonly descriptions: ReadonlyMap<string, string>
}

/** Returns the models, keyed by class name, such as `V1Pod`. */
export function readClientModels(): Map<string, ClientModel> {
  const directory = join(packageDirectory(clientPackage), 'dist', 'gen', 'models')
  const models = new Map<string, ClientModel>()
  for (const file of readdirSync(directory)) {
    const name = /^([A-Z]\w*)\.js$/.exec(file)?.[1]
    if (name === undefined || name === 'ObjectSerializer') continue
    const code = readFileSync(join(directory, file), 'utf8')
    const declaration = readFileSync(join(directory, `${name}.d.ts`), 'utf8')
    models.set(name, readModel(name, code, declaration))
  }
  return models
}

function readModel(name: string, code: string, declaration: string): ClientModel {
  const attributes = /attributeTypeMap = (\[[\s\S]*?\n\]|\[\]);/.exec(code)?.[1]
  const start = declaration.indexOf('export declare class')
  if (attributes === undefined || start < 0) throw new Error(`client models: cannot read ${name}`)
  const declared = new Map(
    declaration
      .slice(start)
      .matchAll(propertyPattern)
      .map(([, comment, property]) => [property, comment])
  )
  const properties = JSON.parse(attributes) as { name: string; baseName: string }[]
  const descriptions = new Map(
    properties.map(property => [property.baseName, unescapeComment(declared.get(property.name) ?? '')])
  )
  const comment = /\/\*\*\s*\n\s*\* ([^\n]*)\n\s*\*\/\s*$/.exec(declaration.slice(0, start))?.[1]
  return { description: unescapeComment(comment ?? ''), descriptions }
}

const propertyPattern = /(?:\/\*\*\s*\n\s*\* ([^\n]*)\n\s*\*\/\s*\n\s*)?'([^']+)'\??:/g

/** Unescapes a comment in the generated code. The generator escapes HTML first and quotes second. */
export function unescapeComment(text: string): string {
  return text
    .replace(/&(#39|quot|lt|gt|#x60|#x3D|#123|#125|amp);/g, (entity, name: string) => entities[name] ?? entity)
    .replace(/\\(['"])/g, '$1')
    .replace(/\*_\//g, '*/')
    .trim()
}

const entities: Readonly<Record<string, string>> = {
  '#39': "'",
  quot: '"',
  lt: '<',
  gt: '>',
  '#x60': '`',
  '#x3D': '=',
  '#123': '{',
  '#125': '}',
  amp: '&'
}
