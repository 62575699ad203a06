// Reads manifests from files, folders, standard input, kustomizations and Helm charts, for every command.

export {
  describeSource,
  findKustomization,
  isChart,
  isKustomization,
  manifestPathsIn,
  readText,
  readYamlFile
} from './files.js'
export { onlyListsResources } from './kustomization.js'
export { ManifestReader } from './reader.js'
