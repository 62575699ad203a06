// Manifests: the objects in a file of the user's, or in what a URL answers.

import type { TextFile } from '../../../io/text-files/index.js'
import { readDocuments } from '../../yaml/index.js'

/** A text: why it cannot be read. */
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
