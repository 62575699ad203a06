// Reads and writes YAML the way Kubernetes does.

export { YamlError } from './error.js'
export { flattenManifestLists, isManifest } from './manifests.js'
export { lineNumbersByPath, readDocuments, readSettings } from './parse-user-file.js'
export { keyCharactersMax } from './scanner.js'
export { formatYaml, readYaml, type YamlDocument } from './yaml-to-data.js'
