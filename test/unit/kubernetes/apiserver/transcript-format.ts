// Parses and formats the transcripts in invalid-requests.txt and forbidden-requests.txt. Each request is one line, and
// its response is indented below it.

import { parse } from 'yaml'
import type { TestResponse } from './fixture-cluster.js'

const patches: Readonly<Record<string, string>> = {
  merge: 'application/merge-patch+json',
  json: 'application/json-patch+json',
  strategic: 'application/strategic-merge-patch+json',
  apply: 'application/apply-patch+yaml'
}

/** Splits a transcript into entries, each a request with its response. */
export const splitTranscript = (text: string): readonly string[] => text.trimEnd().split(/\n(?! )/)

export interface TranscriptRequest {
  readonly method: string
  readonly path: string
  readonly contentType?: string
  readonly body?: string
}

export function parseRequestLine(line: string): TranscriptRequest {
  const [, method = '', patch, path = '', text] = /^([A-Z]+) (?:(\w+) )?(\/\S*)(?: (.*))?$/.exec(line) ?? []
  if (method === '') throw new Error(`no request: ${line}`)
  const body = text === undefined ? {} : { body: text.startsWith('|') ? text.slice(1) : JSON.stringify(parse(text)) }
  return { method, path, ...(patch === undefined ? {} : { contentType: patches[patch] ?? patch }), ...body }
}

/** Masks values that differ between runs, and whole objects, which Go prints as its own structs. */
const normalize = (text: string): string =>
  text
    .replace(/[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}/g, 'UID')
    .replace(/(?<=record \()\d+/, 'N')
    .replace(/\d{4}-\d\d-\d\dT[\d:.]+Z/g, 'TIME')
    .replace(/(?<=Invalid value: "?)(\{|\[\{).*[}\]](?="?: )/gs, '{…}')
    .replaceAll('\n', '\\n')

export function formatResponse({ status, body }: TestResponse): string[] {
  if (status < 400) return [`${status}`]
  // For an unknown group, upstream responds in plain text, which clients report like this.
  if (body?.kind !== 'Status') return ['404 NotFound: the server could not find the requested resource']
  const { name, kind, group, causes } = body.details ?? {}
  const subject = [[kind, group].filter(Boolean).join('.'), name].filter(Boolean).join('/')
  const message = causes === undefined ? body.message : body.message.replace(/( is invalid): .*$/s, '$1')
  const lines = (causes ?? [])
    .map(({ field, reason, message }: any) => `  ${field ?? ''}: ${reason}: ${message}`)
    .sort()
  // Upstream may report the same cause twice.
  return [
    ...new Set([`${status} ${[body.reason, subject].filter(Boolean).join(' ')}: ${message}`, ...lines].map(normalize))
  ]
}
