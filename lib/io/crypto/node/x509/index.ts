// crypto/node/x509: X.509 certificates and their requests: read, checked and issued.

export { certify, type Issued, isForged, makeAuthority, makeLeaf, type Subject, selfSigned, stubRequestOf } from './certificates.js'
export { examine, issue, withKey } from './issuing.js'
