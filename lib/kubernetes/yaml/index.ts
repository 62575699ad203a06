// Reads and writes YAML the way Kubernetes does.

export { YamlError } from './error.js'
export { linesOfPaths, readDocuments, readSettings } from './file.js'
export { isManifest, objectsIn } from './manifests.js'
export { formatYaml, type ReadYaml, readYaml } from './reader.js'
export { keyCharactersMax } from './scanner.js'
