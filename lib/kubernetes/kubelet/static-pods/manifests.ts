// Parses the objects in a manifest that comes from a user's file or from a URL.

import type { TextFile } from '../../../io/text-files/index.js'
import { readDocuments } from '../../yaml/index.js'

/** Returns the manifest's objects, or an error message if it cannot be read or parsed. */
export function parseManifest({ text, fault: readError }: TextFile): readonly object[] | string {
  if (readError !== undefined) return readError
  try {
    const documents = readDocuments(text)
    return documents.every(document => typeof document === 'object')
      ? (documents as readonly object[])
      : 'it holds no object'
  } catch (error) {
    return (error as Error).message
  }
}

/** Skips manifests that cannot be parsed. */
export const parseManifests = (manifests: readonly TextFile[]): readonly object[] =>
  manifests.map(parseManifest).flatMap(objects => (typeof objects === 'string' ? [] : objects))
