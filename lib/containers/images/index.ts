// Lists the stand-in images, which are small programs that imitate real images. Each has one entry in `images`.

import type { PullResult } from '../../kubernetes/kubelet/index.js'
import type { ModuleImage } from '../../kubernetes/topology/index.js'
import { formatImage, invalidImageNameMessage, parseImage, standInDigest } from '../registry/index.js'
import {
  agnhost,
  hostnameServer,
  livenessServer,
  resourceConsumerImage,
  testServer,
  updateDemoImages
} from './agnhost/agnhost.js'
import { certManager } from './cert-manager/cert-manager.js'
import { etcd } from './etcd.js'
import { helloWorld } from './hello-world.js'
import { memcached } from './memcached.js'
import { isMissingTag } from './missing-tags.js'
import { nginx, nginxHttps } from './nginx/nginx.js'
import { nonewprivs } from './nonewprivs.js'
import { pause } from './pause.js'
import { perl } from './perl.js'
import { bitnamiRedis, redis, redisFollower, redisSlave } from './redis/redis.js'
import { canonicalRepository } from './registry-mirrors.js'
import { sampleApiserver } from './sample-apiserver.js'
import { alpine, bash, busybox, curl, debian, dnsutils, hostpathplugin, nonroot, ubuntu } from './shell-only-images.js'
import type { Image } from './stand-in-program-interface.js'
import { stress, vishStress } from './stress.js'
import { simulated } from './unknown/simulate-unknown-image.js'
import { moduleImage } from './user-supplied-images.js'
import { guestbookFrontend } from './web/guestbook.js'
import { greetingImages } from './web/hello-and-echo-images.js'
import { httpEcho } from './web/http-echo.js'
import { goHttpbin, httpbin } from './web/httpbin.js'
import { httpd } from './web/httpd.js'
import { podinfo } from './web/podinfo.js'
import { python } from './web/python.js'
import { whoami } from './web/whoami.js'
import { webhookCertgen } from './webhook-certgen.js'

export type { ModuleImage } from '../../kubernetes/topology/index.js'
export { parseImage } from '../registry/index.js'
export { hasExplicitlyMissingTag } from './missing-tags.js'
export {
  argvOf,
  type Certificate,
  type Image,
  isFlow,
  type ProgramContext,
  type ProgramHandlers,
  type ProgramRequest,
  type ProgramResponse,
  type SocketReply,
  toHttpResponse,
  type Usage,
  withoutEntrypointScript
} from './stand-in-program-interface.js'

export const images: readonly Image[] = [
  nginx,
  nginxHttps,
  httpd,
  pause,
  agnhost,
  hostnameServer,
  testServer,
  livenessServer,
  ...updateDemoImages,
  resourceConsumerImage,
  busybox,
  nonroot,
  alpine,
  bash,
  debian,
  ubuntu,
  curl,
  dnsutils,
  hostpathplugin,
  stress,
  vishStress,
  webhookCertgen,
  ...certManager,
  whoami,
  httpEcho,
  ...greetingImages,
  guestbookFrontend,
  helloWorld,
  httpbin,
  goHttpbin,
  memcached,
  podinfo,
  python,
  redis,
  bitnamiRedis,
  redisFollower,
  redisSlave,
  nonewprivs,
  perl,
  etcd,
  sampleApiserver
]

const byRepository = new Map(images.flatMap(image => image.repositories.map(name => [name, image] as const)))

/** The prefix of the image ID of a program that runs on the host. */
export const programScheme = 'program://'

/**
 * Returns the result of pulling an image. The pull fails for a malformed name, for a tag in `missing-tags.ts`, and for
 * a host program that was added only under another tag. An unknown image is rejected or simulated, depending on
 * `unknown`.
 */
export function resolveImage(
  text: string,
  modules: readonly ModuleImage[],
  unknown: 'refuse' | 'simulate'
): PullResult {
  const reference = parseImage(text)
  if (reference === undefined) return { ok: false, reason: 'InvalidImageName', message: invalidImageNameMessage(text) }
  const image = formatImage(reference)
  const { repository, tag, digest } = reference
  const userImage = findModule(text, modules)
  const standIn = userImage === undefined ? byRepository.get(canonicalRepository(repository)) : undefined
  const isKnown = userImage !== undefined || standIn !== undefined
  const isOtherTag =
    !isKnown &&
    modules.some(({ name, program }) => program !== undefined && parseImage(name)?.repository === repository)
  if (isOtherTag || (userImage === undefined && digest === '' && isMissingTag(repository, tag))) {
    const message = `failed to pull and unpack image "${image}": failed to resolve reference "${image}": ${image}: not found`
    return { ok: false, reason: 'ErrImagePull', message: `rpc error: code = NotFound desc = ${message}` }
  }
  if (!isKnown && unknown === 'refuse') {
    const advice = `give it a program with \`kabuki image add ${text} -- COMMAND\` or --image ${text}=./module.mjs, or start the cluster with --unknown-images simulate`
    return {
      ok: false,
      reason: 'ErrImagePull',
      message: `kabuki has no stand-in for image ${JSON.stringify(image)}: ${advice}`
    }
  }
  return {
    ok: true,
    image,
    imageId: `${userImage?.program === undefined ? '' : programScheme}${repository}@${digest === '' ? standInDigest(image) : digest}`,
    simulated: !isKnown,
    user: standIn && (standIn.user ?? ''),
    filesIn: pod => imageOf(image, modules).files?.({ image, pod }) ?? {}
  }
}

/**
 * Wraps `resolveImage` and caches the last result. The pods of a workload usually arrive together, and each result
 * requires computing a digest.
 */
export function imageResolver(
  unknown: 'refuse' | 'simulate'
): (text: string, modules: readonly ModuleImage[] | undefined) => PullResult {
  let last:
    | { readonly text: string; readonly modules: readonly ModuleImage[] | undefined; readonly pulled: PullResult }
    | undefined
  return (text, modules) => {
    if (last?.text !== text || last.modules !== modules)
      last = { text, modules, pulled: resolveImage(text, modules ?? [], unknown) }
    return last.pulled
  }
}

/** Returns the implementation of an image that was pulled. */
export function imageOf(normalised: string, modules: readonly ModuleImage[]): Image {
  const userImage = findModule(normalised, modules)
  if (userImage !== undefined) return moduleImage(userImage)
  const reference = parseImage(normalised)
  return (reference && byRepository.get(canonicalRepository(reference.repository))) ?? simulated
}

/**
 * Finds the user-supplied image for a name. One that was registered with a tag matches only that tag, and one without
 * matches every tag.
 */
export function findModule(text: string, modules: readonly ModuleImage[]): ModuleImage | undefined {
  const requested = parseImage(text)
  if (requested === undefined) return undefined
  return modules.find(({ name }) => {
    const candidate = parseImage(name)
    if (candidate === undefined || candidate.repository !== requested.repository) return false
    const tagged = name.slice(name.lastIndexOf('/') + 1).includes(':')
    return !tagged || candidate.tag === requested.tag
  })
}
