// pki: the cluster's certificates and the kubeconfig that goes with them.

export { readKubeconfig, writeKubeconfig } from './kubeconfig.js'
export { certifyServer, ensurePki, type Pki } from './pki.js'
