// Reads and writes YAML the way Kubernetes does.

export { YamlError } from './error.js'
export { lineNumbersByPath, readDocuments, readSettings } from './file.js'
export { flattenManifestLists, isManifest } from './manifests.js'
export { formatYaml, readYaml, type YamlDocument } from './reader.js'
export { keyCharactersMax } from './scanner.js'
