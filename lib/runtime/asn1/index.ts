// The ASN.1 types of certificates and certificate requests, and their DER encoding. They come from the @peculiar
// packages. The bundles load this folder on first use, so other modules must not use it at their top level.

export * from '@peculiar/asn1-csr'
export { RSAPublicKey } from '@peculiar/asn1-rsa'
export { OctetString } from '@peculiar/asn1-schema'
export * from '@peculiar/asn1-x509'
export { attributeIds } from './attribute-ids.js'
export { decodeDer, encodeDer, tryDecodeDer } from './der.js'
export { findExtension, requestedExtensions } from './extensions.js'
