// An open word is a word of an experiment that no schema can confirm, such as a label or the type of a condition. Only
// an object that has it shows that it is spelled correctly.

import type { TracedObject } from '../../../../runtime/trace/index.js'

export interface OpenWord {
  readonly word: string
  /** Completes the sentence "No Pod had …", as in `the label app=web`. */
  readonly description: string
  /** These are correct even if no object has them. */
  readonly knownWords?: readonly string[]
  /** If true, a check that fails has no verdict either. A missing object or value may be the failure itself. */
  readonly isPremise?: boolean
  /** If true, no other word of this place may be quoted. */
  readonly isPrivate?: boolean
  /** Returns the words that an object has in this place. */
  wordsIn(object: TracedObject): readonly string[]
}
