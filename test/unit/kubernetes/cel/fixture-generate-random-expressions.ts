// Generates random CEL expressions, both valid and invalid, for a schema that has a field of every type.

import { integerBelow, type Random } from '../../../../lib/runtime/std/index.js'

const text = { type: 'string' }
const integer = { type: 'integer' }

export const schema = {
  type: 'object',
  properties: {
    int: integer,
    double: { type: 'number' },
    bool: { type: 'boolean' },
    text,
    bytes: { type: 'string', format: 'byte' },
    time: { type: 'string', format: 'date-time' },
    duration: { type: 'string', format: 'duration' },
    either: { 'x-kubernetes-int-or-string': true },
    ints: { type: 'array', items: integer },
    texts: { type: 'array', items: text, 'x-kubernetes-list-type': 'set' },
    objects: {
      type: 'array',
      items: { type: 'object', properties: { name: text, size: integer } },
      'x-kubernetes-list-type': 'map',
      'x-kubernetes-list-map-keys': ['name']
    },
    map: { type: 'object', additionalProperties: integer },
    absent: { type: 'object', properties: { x: integer } }
  }
}

export const self = {
  int: 7,
  double: 2.5,
  bool: true,
  text: 'Rook 👑 1.5Gi',
  bytes: 'QUI=',
  time: '2025-01-31T12:00:00.5+01:00',
  duration: '1h2m',
  either: '25%',
  ints: [3, 1, 2],
  texts: ['b', 'a'],
  objects: [{ name: 'a', size: 1 }, { name: 'b' }],
  map: { a: 1, 'b-c': 2 }
}

const fields = [...Object.keys(schema.properties), 'nothing']
const leaves = [
  '1', '-9223372036854775808', '0', '2u', '1.5', '1e300', 'true', 'null', "'a'", "'1.5Gi'", "'10.0.0.0/8'", "'::1'", "'https://a.b/c?d=e'",
  "'1.2.3'", "'[a-z]+'", "'%s %d %x'", "''", "b'\\xff'", '[]', '{}', '[1, 2]', "['a']", "{'a': 1}", 'int', 'string', 'x', 'self', 'oldSelf',
  "duration('1h')", "timestamp('2025-01-31T12:00:00Z')", "quantity('1Gi')", "ip('10.0.0.1')", "cidr('10.0.0.0/8')", "url('https://a/')",
  "semver('1.2.3')", 'format.dns1123Label()', 'optional.of(1)', 'optional.none()'
] // biome-ignore format: a list of words
const operators = ['+', '-', '*', '/', '%', '==', '!=', '<', '<=', '>', '>=', 'in', '&&', '||']
const methodNames =
  'size contains startsWith endsWith matches charAt indexOf lastIndexOf lowerAscii upperAscii trim replace split substring join format ' +
  'isSorted sum min max find findAll getScheme getHost getPort getQuery getEscapedPath isInteger asInteger asApproximateFloat isGreaterThan ' +
  'isLessThan compareTo add sub family isLoopback isGlobalUnicast containsIP containsCIDR ip masked prefixLength validate major value hasValue ' +
  'or orValue first last unwrapOpt getHours getFullYear getDayOfWeek getDayOfYear getMilliseconds unknown'
const functionNames =
  'size int uint double string bytes bool dyn type duration timestamp quantity isQuantity sign url isURL ip isIP cidr isCIDR semver isSemver has ' +
  'ip.isCanonical sets.contains sets.equivalent sets.intersects strings.quote format.named optional.of optional.ofNonZeroValue optional.unwrap matches'
const macros = [
  'all',
  'exists',
  'exists_one',
  'existsOne',
  'map',
  'filter',
  'transformList',
  'transformMap',
  'transformMapEntry',
  'optMap',
  'optFlatMap'
]

export function randomExpression(random: Random, depth: number): string {
  const pick = <T>(choices: readonly T[]): T => choices[integerBelow(random, choices.length)] as T
  // The type checker accepts anything that is wrapped in dyn(), so operands of all types get combined at run time.
  const operand = (): string =>
    random() < 0.5 ? `dyn(${randomExpression(random, depth - 1)})` : randomExpression(random, depth - 1)
  const operandList = (countMax: number): string =>
    Array.from({ length: integerBelow(random, countMax + 1) }, operand).join(', ')
  if (depth === 0) return pick([() => pick(leaves), () => `self.${pick(fields)}`])()
  return pick([
    operand,
    () => `(${operand()} ${pick(operators)} ${operand()})`,
    () => `(${operand()} ${pick(operators)} ${operand()})`,
    () => `(${operand()} ? ${operand()} : ${operand()})`,
    () => `${pick(['!', '-'])}(${operand()})`,
    () => `${operand()}.${pick(methodNames.split(' '))}(${operandList(2)})`,
    () => `${operand()}.${pick(methodNames.split(' '))}(${operandList(2)})`,
    () => `${pick(functionNames.split(' '))}(${operandList(2)})`,
    () => `${operand()}.${pick(macros)}(${pick(['x', 'x', 'x, y'])}, ${operand()})`,
    () => `${operand()}[${pick(['', '?'])}${operand()}]`,
    () => `${operand()}.${pick(['', '?'])}${pick(fields)}`,
    () => `[${operandList(3)}]`,
    () => `{${operand()}: ${operand()}}`
  ])()
}
