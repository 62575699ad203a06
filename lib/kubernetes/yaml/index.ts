// Reads and writes YAML the way Kubernetes does.

export { YamlError } from './error.js'
export { iterateNonEmptyDocuments, lineNumbersByPath, readDocuments, readSettings } from './parse-user-file.js'
export type { CollectionNode, ListItemListener, YamlNode } from './parser.js'
export { keyCharactersMax } from './scanner.js'
export { formatYaml, type LocatedDocument, readYaml, valueOfNode, type YamlDocument } from './yaml-to-data.js'
