// Lists the nonexistent tags that people use to try out a failing rollout. A stand-in accepts every other tag.

import { getOwn } from '../../runtime/std/index.js'
import { canonicalRepository } from './registry-mirrors.js'

const missingTagPattern = /^(does-?not-?exist|non-?existent|no-?such-?tag)$/i

/** The tags that Kubernetes' tutorials and documentation use to demonstrate a failed pull. */
const tutorialTags: Readonly<Record<string, readonly string[]>> = {
  'docker.io/library/nginx': ['1.161', '1.91', 'sometag'],
  'gcr.io/google-samples/kubernetes-bootcamp': ['v10'],
  'docker.io/jocatalin/kubernetes-bootcamp': ['v10']
}

/** Returns true for a tag such as `does-not-exist`, which is never chosen by accident. */
export const hasExplicitlyMissingTag = (image: string): boolean =>
  missingTagPattern.test(image.slice(image.lastIndexOf(':') + 1)) && image.includes(':')

export const isMissingTag = (repository: string, tag: string): boolean =>
  missingTagPattern.test(tag) || getOwn(tutorialTags, canonicalRepository(repository))?.includes(tag) === true
