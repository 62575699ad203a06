// Resolves an image index or manifest to the configuration and layers for this machine's platform.

import {
  checkPlatform,
  type Descriptor,
  parseImageConfig,
  parseManifest,
  platformOf,
  selectManifest
} from '../../registry/index.js'

/** A registry or an archive. Both verify content against its digest. */
export interface ImageSource {
  manifest(digest: string): Promise<Buffer>
  config(descriptor: Descriptor): Promise<Buffer>
}

const indexesMax = 4
export const hostPlatform = platformOf(process.arch)

export async function resolveImageContents(source: ImageSource, top: Pick<Descriptor, 'digest' | 'platform'>) {
  for (let [chosen, depth] = [top, 0]; depth <= indexesMax; depth++) {
    const manifest = parseManifest((await source.manifest(chosen.digest)).toString())
    if (manifest.kind === 'index') {
      chosen = selectManifest(manifest.manifests, hostPlatform)
      continue
    }
    const { layers, config: descriptor } = manifest
    const { config, platform, diffIds } = parseImageConfig((await source.config(descriptor)).toString(), layers.length)
    // Like containerd, trust the platform in the index. Cross-compiling tools often write their own platform into the
    // configuration.
    checkPlatform(chosen.platform ?? platform, hostPlatform)
    const sizeBytes = layers.reduce((sum, { size }) => sum + size, descriptor.size)
    return {
      id: descriptor.digest,
      config,
      sizeBytes,
      layers: layers.map((layer, index) => ({ ...layer, diffId: diffIds[index] ?? '' }))
    }
  }
  throw new Error(`image indexes are nested more than ${indexesMax} deep`)
}
