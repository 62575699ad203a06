// Exports the functions that parse, verify and issue X.509 certificates and certificate requests.

export { type LeafSubject, makeAuthority, makeLeaf, selfSigned } from './certificates.js'
export { examineCertificate, issueCertificate, withKey } from './issuing.js'
export { createStubCsr, isForged, signCsr } from './requests.js'
