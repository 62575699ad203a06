// Parses the objects in a manifest that comes from a user's file or from a URL.

import type { TextFile } from '../../../io/text-files/index.js'
import { readDocuments } from '../../yaml/index.js'

/** Returns the manifest's objects, or an error message if it cannot be read or parsed. */
export function objectsIn({ text, fault }: TextFile): readonly object[] | string {
  if (fault !== undefined) return fault
  try {
    const documents = readDocuments(text)
    return documents.every(one => typeof one === 'object') ? (documents as readonly object[]) : 'it holds no object'
  } catch (error) {
    return (error as Error).message
  }
}

/** Skips manifests that cannot be parsed. */
export const objectsInAll = (manifests: readonly TextFile[]): readonly object[] =>
  manifests.map(objectsIn).flatMap(objects => (typeof objects === 'string' ? [] : objects))
