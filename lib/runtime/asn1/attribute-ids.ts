// The object identifiers of the attributes of a name. They have Go's names, and the order in which Go encodes them
// (crypto/x509/pkix ToRDNSequence).

export const attributeIds = {
  countries: '2.5.4.6',
  organizations: '2.5.4.10',
  organizationalUnits: '2.5.4.11',
  localities: '2.5.4.7',
  provinces: '2.5.4.8',
  streetAddresses: '2.5.4.9',
  postalCodes: '2.5.4.17',
  commonName: '2.5.4.3',
  serialNumber: '2.5.4.5'
} as const
