// Reads manifests from files, folders, standard input, kustomizations and Helm charts, for every command.

export {
  describeSource,
  findKustomization,
  isChart,
  isFolder,
  isKustomization,
  manifestPathsIn,
  readText,
  readYamlFile,
  subfoldersOf
} from './files.js'
export { onlyListsResources } from './kustomization.js'
export { ManifestReader } from './reader.js'
