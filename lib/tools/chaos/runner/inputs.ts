// Reads the inputs of `kabuki chaos run`: an application's manifests, or an experiment and the files that it names.

import { statSync } from 'node:fs'
import * as path from 'node:path'
import { isMap } from '../../../kubernetes/object/index.js'
import { readExport } from '../../exports/node/index.js'
import {
  type Manifest,
  ObjectLimit,
  parseDocuments,
  requireObjects,
  TooManyObjectsError
} from '../../manifests/index.js'
import { describeSource, isChart, isKustomization, type ManifestReader, readText } from '../../manifests/node/index.js'
import { readStudy, type Study } from '../../study/index.js'
import { readController } from '../../user-actors/node/index.js'
import {
  type ControllerLoader,
  type Experiment,
  ExperimentError,
  type ExportLoader,
  type FileLoader,
  fileBytesMax,
  objectsMax,
  readExperiment,
  readWorkloadFile
} from '../experiment/index.js'

const createObjectLimit = (): ObjectLimit =>
  new ObjectLimit(objectsMax, `the manifests have more than ${objectsMax} objects: test a part of them`)

/** Tells manifests from an experiment. Returns undefined for a file that cannot be read. */
export function holdsManifests(file: string): boolean | undefined {
  if (file === '-' || isChart(file) || isKustomization(file)) return true
  let text = ''
  try {
    const stats = statSync(file)
    if (!stats.isFile()) return stats.isDirectory() || stats.isFIFO()
    text = readText(file)
    const documents = parseDocuments(text, file, createObjectLimit()).flatMap(({ value }) => value)
    const has = (field: string): boolean => documents.some(document => isMap(document) && document[field] !== undefined)
    return !documents.some(isMap) || ((has('kind') || has('apiVersion')) && !has('steps'))
  } catch (error) {
    if (error instanceof TooManyObjectsError) return true
    return /^apiVersion:/m.test(text) || (text.includes('"kind"') && !text.includes('steps')) || undefined
  }
}

export function readApplication(sources: readonly string[], reader: ManifestReader): readonly Manifest[] {
  const limit = createObjectLimit()
  const manifests = sources.flatMap(source => reader.read(source, { limit }))
  reader.rejectUnusedValues()
  return requireObjects(manifests, sources.map(describeSource).join(', '))
}

/** Reads the text of an experiment or a workload. */
function readSmallFile(file: string): string {
  const stats = statSync(file)
  if (!stats.isFile())
    throw new ExperimentError(`${file} is ${stats.isDirectory() ? 'a directory, not a' : 'not a regular'} file`)
  if (stats.size > fileBytesMax)
    throw new ExperimentError(`${file} is larger than ${fileBytesMax >> 20} MiB, the limit for such files`)
  return readText(file)
}

const pathBeside = (file: string, name: string): string =>
  path.isAbsolute(name) ? name : path.join(path.dirname(file), name)

const loaderBeside =
  (file: string) =>
  (name: string): string =>
    readSmallFile(pathBeside(file, name))

export const loadWorkload = (file: string): object => readWorkloadFile(file, readSmallFile(file), loaderBeside(file))

const manifestLoaderBeside =
  (file: string, reader: ManifestReader): FileLoader =>
  (name, options) =>
    reader.read(name === '-' ? name : pathBeside(file, name), options)

const controllerLoaderBeside =
  (file: string): ControllerLoader =>
  name =>
    readController(pathBeside(file, name))

const exportLoaderBeside =
  (file: string): ExportLoader =>
  names =>
    readExport(names.map(name => (name === '-' ? name : pathBeside(file, name))))

export function readExperimentFile(file: string, reader: ManifestReader): Experiment {
  const experiment = readExperiment(
    file,
    readSmallFile(file),
    manifestLoaderBeside(file, reader),
    loaderBeside(file),
    controllerLoaderBeside(file),
    exportLoaderBeside(file)
  )
  reader.rejectUnusedValues()
  return experiment
}

export function readStudyFile(file: string, reader: ManifestReader): Study {
  const loaders = {
    load: manifestLoaderBeside(file, reader),
    loadText: loaderBeside(file),
    loadController: controllerLoaderBeside(file),
    loadExport: exportLoaderBeside(file)
  }
  const study = readStudy(file, readSmallFile(file), loaders)
  reader.rejectUnusedValues()
  return study
}
