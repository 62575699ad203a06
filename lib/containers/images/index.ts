// images: the stand-in images, one file each and one line in `images`: small programs in place of what real images hold.

import type { Pull } from '../../kubernetes/kubelet/index.js'
import { formatImage, invalidName, parseImage, standInDigest } from '../registry/index.js'
import { agnhost, consumer, hostnameServer, livenessServer, pictures, testServer } from './agnhost/agnhost.js'
import { certManager } from './cert-manager/cert-manager.js'
import { etcd } from './etcd.js'
import { helloWorld } from './hello-world.js'
import { memcached } from './memcached.js'
import { isMissingTag } from './missing-tags.js'
import { type ModuleImage, moduleImage } from './module.js'
import { nginx, nginxHttps } from './nginx/nginx.js'
import { nonewprivs } from './nonewprivs.js'
import { pause } from './pause.js'
import { perl } from './perl.js'
import type { Image } from './program.js'
import { bitnamiRedis, redis, redisFollower, redisSlave } from './redis/redis.js'
import { originOf } from './registries.js'
import { sampleApiserver } from './sample-apiserver.js'
import { alpine, bash, busybox, curl, debian, dnsutils, hostpathplugin, nonroot, ubuntu } from './shells.js'
import { stress, vishStress } from './stress.js'
import { simulated } from './unknown/simulated.js'
import { greetingImages } from './web/greetings.js'
import { guestbookPage } from './web/guestbook.js'
import { httpEcho } from './web/http-echo.js'
import { goHttpbin, httpbin } from './web/httpbin.js'
import { httpd } from './web/httpd.js'
import { podinfo } from './web/podinfo.js'
import { python } from './web/python.js'
import { whoami } from './web/whoami.js'
import { webhookCertgen } from './webhook-certgen.js'

export { parseImage } from '../registry/index.js'
export { saysMissing } from './missing-tags.js'
export type { ModuleImage } from './module.js'
export {
  type Answer,
  argvOf,
  type Certificate,
  type Heard,
  type Image,
  isFlow,
  type Process,
  type ProgramRequest,
  type Running,
  responseOf,
  runningOf,
  type Usage
} from './program.js'

export const images: readonly Image[] = [
  nginx,
  nginxHttps,
  httpd,
  pause,
  agnhost,
  hostnameServer,
  testServer,
  livenessServer,
  ...pictures,
  consumer,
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
  guestbookPage,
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

/** The id of a program of the host begins with it. */
export const programScheme = 'program://'

/** What a pull of that name comes to. Tags are taken as they are, but for those of missing-tags.ts; a name that breaks the grammar is no name. */
export function resolveImage(text: string, modules: readonly ModuleImage[], unknown: 'refuse' | 'simulate'): Pull {
  const reference = parseImage(text)
  if (reference === undefined) return { ok: false, reason: 'InvalidImageName', message: invalidName(text) }
  const image = formatImage(reference)
  const { repository, tag, digest } = reference
  const own = findModule(text, modules)
  const standIn = own === undefined ? byRepository.get(originOf(repository)) : undefined
  const known = own !== undefined || standIn !== undefined
  const isOtherTag = !known && modules.some(({ name, program }) => program !== undefined && parseImage(name)?.repository === repository)
  if (isOtherTag || (own === undefined && digest === '' && isMissingTag(repository, tag))) {
    const message = `failed to pull and unpack image "${image}": failed to resolve reference "${image}": ${image}: not found`
    return { ok: false, reason: 'ErrImagePull', message: `rpc error: code = NotFound desc = ${message}` }
  }
  if (!known && unknown === 'refuse') {
    const way = `give it a program with \`kabuki image add ${text} -- COMMAND\` or --image ${text}=./module.mjs, or start the cluster with --unknown-images simulate`
    return { ok: false, reason: 'ErrImagePull', message: `kabuki has no stand-in for image ${JSON.stringify(image)}: ${way}` }
  }
  return {
    ok: true,
    image,
    imageId: `${own?.program === undefined ? '' : programScheme}${repository}@${digest === '' ? standInDigest(image) : digest}`,
    simulated: !known,
    user: standIn && (standIn.user ?? ''),
    filesIn: pod => imageOf(image, modules).files?.({ image, pod }) ?? {}
  }
}

/** `resolveImage` that remembers its last answer: pods of one workload come in a row, and an answer costs a digest. */
export function imageResolver(unknown: 'refuse' | 'simulate'): (text: string, modules: readonly ModuleImage[] | undefined) => Pull {
  let last: { readonly text: string; readonly modules: readonly ModuleImage[] | undefined; readonly pulled: Pull } | undefined
  return (text, modules) => {
    if (last?.text !== text || last.modules !== modules) last = { text, modules, pulled: resolveImage(text, modules ?? [], unknown) }
    return last.pulled
  }
}

/** The program of an image that was pulled. */
export function imageOf(normalised: string, modules: readonly ModuleImage[]): Image {
  const own = findModule(normalised, modules)
  if (own !== undefined) return moduleImage(own)
  const reference = parseImage(normalised)
  return (reference && byRepository.get(originOf(reference.repository))) ?? simulated
}

/** A module named with a tag is that tag only; without one it is all of them. */
export function findModule(text: string, modules: readonly ModuleImage[]): ModuleImage | undefined {
  const wanted = parseImage(text)
  if (wanted === undefined) return undefined
  return modules.find(({ name }) => {
    const own = parseImage(name)
    if (own === undefined || own.repository !== wanted.repository) return false
    const tagged = name.slice(name.lastIndexOf('/') + 1).includes(':')
    return !tagged || own.tag === wanted.tag
  })
}
