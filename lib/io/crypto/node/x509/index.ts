// Exports the functions that parse, verify and issue X.509 certificates and certificate requests.

export { certify, type Issued, isForged, makeAuthority, makeLeaf, type Subject, selfSigned, stubRequestOf } from './certificates.js'
export { examine, issue, withKey } from './issuing.js'
