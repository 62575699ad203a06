// Reads any source of manifests (docs/reference/manifests.md). It needs no cluster, so a bad file is reported before
// one starts.
//
// A reader reads each source once, so all clusters of a run get the same objects, even from a pipe.

import { existsSync } from 'node:fs'
import { basename, dirname, resolve } from 'node:path'
import { firstNames } from '../../../runtime/std/index.js'
import type { Manifest, ObjectLimit } from '../index.js'
import {
  describeSource,
  findKustomization,
  isChart,
  isFolder,
  isKustomization,
  manifestPathsIn,
  parseWithCache,
  readText,
  subfoldersOf
} from './files.js'
import { withOrigins } from './kustomization.js'
import { type ChartOptions, MissingToolError, renderChart, renderKustomization } from './renderers.js'

export interface ReaderOptions extends ChartOptions {
  /** Receives each renderer's command line before it runs. */
  readonly onCommand?: (command: string) => void
  /** Receives the reason why `tryRead` skipped a source. By default, it becomes a warning of the process. */
  readonly onNotice?: (text: string) => void
  /** The `results` of a reader in another thread, whose sources are then not read again. */
  readonly results?: ManifestReader['results']
}

export interface ReadOptions {
  /** The source's objects are added to this limit, and reading stops as soon as it is passed. */
  readonly limit?: ObjectLimit | undefined
  /** Takes the place of the reader's version. */
  readonly kubernetesVersion?: string | undefined
  /**
   * Set for the parts of an operator's project. A folder may then hold several kustomizations, and their objects keep
   * the order in which they are listed, whereas kustomize sorts them by kind.
   */
  readonly isProjectPart?: boolean
}

const depthMax = 8

export class ManifestReader {
  readonly #options: ReaderOptions
  readonly #results: Map<string, readonly Manifest[]>
  readonly #notices = new Set<string>()
  #hasRenderedChart = false

  constructor(options: ReaderOptions = {}) {
    this.#options = options
    this.#results = new Map(options.results)
  }

  get results(): ReadonlyMap<string, readonly Manifest[]> {
    return this.#results
  }

  /** Returns a copy that the caller may change. It is empty if the source has no objects. */
  read(source: string, options: ReadOptions = {}): Manifest[] {
    return structuredClone([...this.#read(source, depthMax, options)])
  }

  /** Reads what it can of a source that the user did not name. It may be missing, or be a template. */
  tryRead(source: string): Manifest[] {
    try {
      return existsSync(source) ? this.read(source, { isProjectPart: true }) : []
    } catch (error) {
      if (error instanceof MissingToolError) throw error
      this.#notify(`Skipped: ${(error as Error).message}.`)
      return []
    }
  }

  /** Call this after the last read. */
  rejectUnusedValues(): void {
    if (this.#options.values?.length && !this.#hasRenderedChart)
      throw new Error('values only apply to a Helm chart: pass the folder that has its Chart.yaml')
  }

  #read(path: string, depthLeft: number, options: ReadOptions): readonly Manifest[] {
    const { limit, isProjectPart = false, kubernetesVersion = this.#options.kubernetesVersion } = options
    if (path !== '-' && !existsSync(path)) throw new Error(`${path} not found in ${process.cwd()}`)
    const kustomization = isFolder(path) ? findKustomization(path) : isKustomization(path) ? path : undefined
    if (kustomization !== undefined)
      return this.#once(`${resolve(kustomization)} ${isProjectPart}`, limit, () =>
        this.#kustomize(kustomization, options)
      )
    if (isChart(path))
      return this.#once(`${path} ${kubernetesVersion}`, limit, () =>
        this.#renderChart(path, { kubernetesVersion, limit })
      )
    if (!isFolder(path))
      return this.#once(path, limit, () => parseWithCache(readText(path), describeSource(path), limit))
    const files = manifestPathsIn(path)
    const children = files.length > 0 || depthLeft <= 0 ? files : subfoldersOf(path)
    const variants =
      !isProjectPart && files.length === 0
        ? children.flatMap(child => [child, ...subfoldersOf(child)]).filter(findKustomization)
        : []
    if (variants.length > 1)
      throw new Error(`${path} has several kustomizations: choose from ${firstNames(variants, 5)}`)
    return children.flatMap(child => this.#read(child, depthLeft - 1, options))
  }

  #once(key: string, limit: ObjectLimit | undefined, read: () => readonly Manifest[]): readonly Manifest[] {
    const manifests = this.#results.getOrInsertComputed(key, () => read())
    limit?.add(manifests)
    return manifests
  }

  #notify(text: string): void {
    const { onNotice = (warning: string) => process.emitWarning(warning, 'KabukiWarning') } = this.#options
    if (!this.#notices.has(text)) onNotice(text)
    this.#notices.add(text)
  }

  #renderChart(path: string, options: ReadOptions): readonly Manifest[] {
    this.#hasRenderedChart = true
    const chart = basename(path) === 'Chart.yaml' ? dirname(path) : path
    return renderChart(chart, { ...this.#options, ...options }, command => this.#options.onCommand?.(command))
  }

  #kustomize(file: string, { limit, isProjectPart = false }: ReadOptions): readonly Manifest[] {
    const rendered = renderKustomization(dirname(file), command => this.#options.onCommand?.(command), limit)
    return withOrigins(rendered, file, isProjectPart)
  }
}
