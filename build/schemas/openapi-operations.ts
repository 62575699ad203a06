// Reads the paths, verbs, parameters and types of upstream's API operations from the JavaScript client's generated
// code.

import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Method, Operation } from '../../lib/kubernetes/openapi/index.js'
import { packageDirectory } from '../kubectl-helm-binaries.js'
import { clientPackage, unescapeComment } from './client-models.js'

export function readOperations(): Operation[] {
  const directory = join(packageDirectory(clientPackage), 'dist', 'gen', 'apis')
  const operations: Operation[] = []
  for (const file of readdirSync(directory)) {
    if (!/V\d\w*Api\.js$/.test(file)) continue
    operations.push(...readApi(readFileSync(join(directory, file), 'utf8')))
  }
  if (operations.length === 0) throw new Error('operations: the client has none where they were expected')
  return operations.sort((a, b) => compare(a.path, b.path) || compare(a.method, b.method))
}

const compare = (a: string, b: string): number => (a < b ? -1 : a > b ? 1 : 0)

function readApi(code: string): Operation[] {
  const end = code.indexOf('ResponseProcessor {')
  if (end < 0) throw new Error('operations: an API of the client has no response processor')
  const responses = readResponses(code.slice(end))
  const operations: Operation[] = []
  // Matches a method of the request factory, and captures its comment, its name, and its body up to the return
  // statement.
  const pattern =
    /\/\*\*\n((?:\s+\* [^\n]*\n)+)\s+\*\/\n\s+async (\w+)\([^)]*\) \{\n([\s\S]*?)\n\s+return requestContext;/g
  for (const [, comment, name, body] of code.slice(0, end).matchAll(pattern)) {
    operations.push(readOperation(comment as string, name as string, body as string, responses))
  }
  return operations
}

function readOperation(
  comment: string,
  name: string,
  body: string,
  responses: ReadonlyMap<string, Record<string, string>>
): Operation {
  const path = /localVarPath = '([^']+)'/.exec(body)?.[1]
  const method = /HttpMethod\.(\w+)/.exec(body)?.[1]?.toLowerCase() as Method | undefined
  if (path === undefined || method === undefined) throw new Error(`operations: cannot read ${name}`)
  const descriptions = new Map<string, string>()
  for (const [, parameter, text] of comment.matchAll(/@param (\w+) ?([^\n]*)/g))
    descriptions.set(parameter as string, text as string)
  // The client renames some parameters, such as `_continue`, and documents them under that name.
  const describe = (parameter: string): string =>
    unescapeComment(descriptions.get(parameter) ?? descriptions.get(`_${parameter}`) ?? '')
  const query = [...body.matchAll(/setQueryParam\("([^"]+)", ObjectSerializer\.serialize\(\w+, "([^"]+)"/g)]
  const bodyClass = /serialize\(body, "([^"]+)"/.exec(body)?.[1]
  return {
    path,
    method,
    name,
    description: unescapeComment(/\* ([^\n]*)/.exec(comment)?.[1] ?? ''),
    pathParameters: [...path.matchAll(/\{(\w+)\}/g)].map(([, parameter = '']) => ({
      name: parameter,
      description: describe(parameter),
      type: 'string'
    })),
    queryParameters: query.map(([, parameter = '', type = '']) => ({
      name: parameter,
      description: describe(parameter),
      type
    })),
    ...(bodyClass === undefined ? {} : { body: bodyClass }),
    answers: responses.get(name) ?? {}
  }
}

function readResponses(code: string): Map<string, Record<string, string>> {
  const responses = new Map<string, Record<string, string>>()
  for (const methodSource of code.split(/\n\s+async /).slice(1)) {
    const name = /^(\w+)WithHttpInfo\(/.exec(methodSource)?.[1]
    if (name === undefined) continue
    const byCode: Record<string, string> = {}
    for (const [, status, type] of methodSource.matchAll(
      /isCodeInRange\("(\d+)"[^{]*\{\s*const body = [\s\S]*?, "([^"]+)", ""\);/g
    )) {
      byCode[status as string] = type as string
    }
    responses.set(name, byCode)
  }
  return responses
}
