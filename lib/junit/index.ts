// Formats results as JUnit XML for CI systems. This folder does no I/O.

export { formatJunitXml, type TestCase } from './junit.js'
