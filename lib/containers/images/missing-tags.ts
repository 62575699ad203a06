// MissingTags: tags that no registry has, with which people rehearse a rollout that fails. Any other tag of a stand-in is there. Pure.

import { getOwn } from '../../runtime/std/index.js'
import { originOf } from './registries.js'

const saysSo = /^(does-?not-?exist|non-?existent|no-?such-?tag)$/i

/** Those that Kubernetes' tutorials and documentation fail with. */
const ofTutorials: Readonly<Record<string, readonly string[]>> = {
  'docker.io/library/nginx': ['1.161', '1.91', 'sometag'],
  'gcr.io/google-samples/kubernetes-bootcamp': ['v10'],
  'docker.io/jocatalin/kubernetes-bootcamp': ['v10']
}

/** Whether the tag of an image says that it does not exist. Nobody chooses such a tag by accident. */
export const saysMissing = (image: string): boolean => saysSo.test(image.slice(image.lastIndexOf(':') + 1)) && image.includes(':')

export const isMissingTag = (repository: string, tag: string): boolean =>
  saysSo.test(tag) || getOwn(ofTutorials, originOf(repository))?.includes(tag) === true
