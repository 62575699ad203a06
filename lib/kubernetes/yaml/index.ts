// What the door of this folder shows: YAML as Kubernetes reads and writes it.

export { YamlError } from './error.js'
export { linesOfPaths, readDocuments, readSettings } from './file.js'
export { isManifest, objectsIn } from './manifests.js'
export { formatYaml, type ReadYaml, readYaml } from './reader.js'
export { keyCharactersMax } from './scanner.js'
