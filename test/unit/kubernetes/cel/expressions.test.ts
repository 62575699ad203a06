// Tests the results, errors and costs of CEL expressions. The expected values come from upstream: the Kubernetes
// reference for its CEL libraries, and the cost estimates that decide which rules a CRD may have.

import t from 'tap'
import { compileRule, RegexCache, type RuleSchema } from '../../../../lib/kubernetes/cel/index.js'
import { schema, self } from './fixture-generate-random-expressions.js'

const budget = 10_000_000

function evaluate(rule: string, ruleSchema: RuleSchema = schema, data: unknown = self): string {
  const result = compileRule({ schema: ruleSchema, rule: { rule } })
  if (!result.ok) return result.errors.map(({ message }) => message).join('\n')
  return result.rule.evaluate({ self: data, budget }).error?.message ?? 'holds'
}

const trueExpressions: Readonly<Record<string, readonly string[]>> = {
  'arithmetic and comparisons across numeric types': [
    'self.int + 1 == 8 && -self.int < 0 && 7 / 2 == 3 && -7 / 2 == -3 && -7 % 2 == -1',
    'self.int > self.double && 1 < 1.5 && 2u > 1 && dyn(1) == 1.0 && !(dyn(1) == "1")',
    '9223372036854775807 > 0 && -9223372036854775808 < 0 && 0x10 == 16 && 1e3 == 1000.0',
    'double("1.5") == 1.5 && int(2.9) == 2 && int("-3") == -3 && string(1000000.0) == "1e+06" && string(10.5) == "10.5"'
  ],
  text: [
    'size(self.text) == 12 && self.text.size() == 12 && self.text.charAt(5) == "👑" && self.text.substring(5, 6) == "👑"',
    'self.text.indexOf("1") == 7 && self.text.lastIndexOf("o") == 2 && "abc".indexOf("z") == -1 && "aa".indexOf("a", 1) == 1',
    '"a,b,c".split(",") == ["a", "b", "c"] && "a,b,c".split(",", 2) == ["a", "b,c"] && ["a", "b"].join("-") == "a-b"',
    '"aXbX".replace("X", "") == "ab" && "aXbX".replace("X", "-", 1) == "a-bX" && " a ".trim() == "a" && "Æa".upperAscii() == "ÆA"',
    '"%d of %s: %.2f, %x %o %b".format([1, [1, 2], 2.5, 255, 8, 5]) == "1 of [1, 2]: 2.50, ff 10 101" && "%.2f".format([1234.125]) == "1,234.12"',
    `r"\\d" == "\\\\d" && '''a"b''' == "a\\"b" && "\\u00e9\\x41\\101" == "éAA" && strings.quote("a\\nb") == '"a\\\\nb"'`,
    'self.bytes == b"AB" && bytes("é") == b"\\xc3\\xa9" && string(b"AB") == "AB" && size(b"é") == 2'
  ],
  'regular expressions in Go syntax': [
    'self.text.matches("^(?i)rook") && !"ab".matches("^b") && "x".matches("[[:alpha:]]") && "é".matches("^\\\\pL$")',
    '"a1b22".find("[0-9]+") == "1" && "a1b22".findAll("[0-9]+") == ["1", "22"] && "a1b22".findAll("[0-9]+", 1) == ["1"]'
  ],
  'lists, maps and sets': [
    'self.ints.sum() == 6 && self.ints.min() == 1 && self.ints.max() == 3 && !self.ints.isSorted() && [].sum() == 0',
    'self.ints.indexOf(1) == 1 && [1, 2, 1].lastIndexOf(1) == 2 && 3 in self.ints && "a" in self.map && !("x" in self.map)',
    'self.ints.map(x, x * 2) == [6, 2, 4] && self.ints.filter(x, x > 1).size() == 2 && self.ints.map(x, x > 1, x) == [3, 2]',
    'self.map.all(k, v, v < 3) && self.map.exists(k, k == "b-c") && self.ints.exists_one(x, x == 1) && self.ints.all(i, x, x + i < 5)',
    'self.map.transformMap(k, v, v + 1) == {"a": 2, "b-c": 3} && self.ints.transformList(i, x, i) == [0, 1, 2]',
    'sets.contains([1, 2], [2]) && sets.equivalent([1, 2], [2, 1, 1]) && !sets.intersects([1], [2]) && {"a": 1}.a == 1'
  ],
  'lists whose order does not matter': [
    'self.texts == ["a", "b"] && self.texts + ["c", "a"] == ["b", "a", "c"] && self.ints != [1, 2, 3]',
    'self.objects == [self.objects[1], self.objects[0]] && (self.objects + [self.objects[0]]).size() == 2'
  ],
  'timestamps and durations': [
    'self.time == timestamp("2025-01-31T11:00:00.5Z") && self.time.getHours() == 11 && self.time.getHours("+01:00") == 12',
    'self.time.getDate() == 31 && self.time.getDayOfMonth() == 30 && self.time.getMonth() == 0 && self.time.getDayOfWeek() == 5',
    'self.time.getHours("Local") == 11 && self.time.getHours("-00:120") == 9',
    'self.time.getDayOfYear() == 30 && self.time.getMilliseconds() == 500 && self.time.getHours("America/New_York") == 6',
    'self.duration == duration("62m") && self.duration.getMinutes() == 62 && string(duration("1h2m3.5s")) == "3723.5s"',
    'self.time + duration("24h") - self.time == duration("1440m") && string(self.time) == "2025-01-31T12:00:00.5+01:00"'
  ],
  'optional values': [
    'has(self.int) && !has(self.absent) && !has(self.map.x) && self.?absent.?x == optional.none() && self.?int == optional.of(7)',
    'self.?absent.?x.orValue(5) == 5 && self.map[?"a"].or(optional.of(9)).value() == 1 && self.ints[?9].hasValue() == false',
    'self.?int.optMap(x, x + 1).orValue(0) == 8 && [?self.?int, ?self.?absent.?x] == [7] && optional.ofNonZeroValue("") == optional.none()',
    'self.objects[1].?size.optFlatMap(x, optional.of(x)) == optional.none() && [1, 2].first().value() == 1 && [].last() == optional.none()'
  ],
  'int-or-string values': [
    'self.either == "25%" && self.either != 25 && type(self.either) == string && (type(self.either) == int ? self.either > 1 : true)'
  ],
  'errors that short-circuiting ignores': [
    'true || 1 / 0 == 1',
    '1 / 0 == 1 || true',
    '!(false && self.ints[9] == 1)',
    '[0, 1].exists(x, 1 / x == 1)'
  ],
  quantities: [
    'quantity("1.5Gi") == quantity("1536Mi") && quantity("50k").add(20).sub(quantity("20")) == quantity("50k") && isQuantity("1,5") == false',
    'quantity("50M").isLessThan(quantity("50Mi")) && quantity("2k").asInteger() == 2000 && !quantity("0.5").isInteger() && sign(quantity("-1")) == -1'
  ],
  'addresses and networks': [
    'isIP("::1") && !isIP("10.0.0.01") && !isIP("fe80::1%eth0") && !isIP("::ffff:1.2.3.4") && ip.isCanonical("::1") && !ip.isCanonical("::01")',
    'ip("127.0.0.1").isLoopback() && ip("fe80::1").isLinkLocalUnicast() && ip("10.0.0.1").isGlobalUnicast() && ip("::").isUnspecified()',
    'cidr("10.0.0.0/8").containsIP("10.1.2.3") && cidr("10.0.0.0/8").containsCIDR("10.1.0.0/16") && !isCIDR("10.0.0.0/33")',
    'cidr("10.1.2.3/8").masked() == cidr("10.0.0.0/8") && cidr("::1/128").prefixLength() == 128 && string(ip("::1")) == "::1"'
  ],
  'URLs, versions and formats': [
    'url("https://u@a.b:80/c d?x=1&x=2#e").getHost() == "a.b:80" && url("https://a.b/c d").getEscapedPath() == "/c%20d"',
    'url("https://[::1]:80/?x=1&x=2").getQuery() == {"x": ["1", "2"]} && url("https://[::1]:80/").getHostname() == "::1" && !isURL("../a")',
    'semver("1.2.3").isGreaterThan(semver("1.2.3-rc.1")) && semver("v1.2", true).minor() == 2 && !isSemver("1.2")',
    '!format.dns1123Label().validate("a-b").hasValue() && format.named("uuid").value().validate("x").value() == ["does not match the UUID format"]'
  ]
}

t.test('CEL operators and library functions return the expected values', async t => {
  for (const [topic, rules] of Object.entries(trueExpressions))
    for (const rule of rules) t.equal(evaluate(rule), 'holds', `${topic}: ${rule}`)
})

const failingExpressions: readonly (readonly [rule: string, fault: string])[] = [
  ['self.nothing == 1', "ERROR: <input>:1:5: undefined field 'nothing'\n | self.nothing == 1\n | ....^"],
  ['self.int + "a" == 1', "found no matching overload for '_+_' applied to '(int, string)'"],
  ['self.text == null', "found no matching overload for '_==_' applied to '(string, null)'"],
  ['["a"].sum() == 1', "found no matching overload for 'sum' applied to 'list(string).()'"],
  ['other(1)', "undeclared reference to 'other' (in container '')"],
  ['lists.range(3) == []', "undeclared reference to 'lists'"],
  ['self.time.getHours("PST") == 3', 'unknown time zone PST'],
  ['self.time.getHours("a:00") == 3', 'strconv.Atoi: parsing "a": invalid syntax'],
  ['self.int', 'cel expression must evaluate to a bool'],
  ['[1, "a"] == []', "ERROR: <input>:1:5: expected type 'int' but found 'string'"],
  [
    'self.int.all(x, true)',
    "expression of type 'int' cannot be range of a comprehension (must be list, map, or dynamic)"
  ],
  ['duration("1d") == self.duration', 'invalid duration argument'],
  ['self.text.matches("(")', 'invalid matches argument'],
  ['self.text.find(")") == ""', 'program instantiation failed: error parsing regexp: unexpected ): `)`'],
  ['1 +', "ERROR: <input>:1:4: Syntax error: mismatched input '<EOF>' expecting {'[', '{', '(', '.', '-', '!', 'true'"],
  ['self.true == 1', "Syntax error: mismatched input 'true' expecting IDENTIFIER"],
  ['"a\nb" == ""', "Syntax error: token recognition error at: '\"'"],
  ['for == 1', 'reserved identifier: for'],
  [`${'('.repeat(300)}1${')'.repeat(300)} == 1`, 'expression recursion limit exceeded: 250'],
  [`${'1 + '.repeat(300)}1 == 1`, 'expression recursion limit exceeded: 250'],
  ['self.absent.x == 1', '"object": no such key: absent evaluating rule: self.absent.x == 1'],
  ['self.ints[3] == 1', 'index out of bounds: 3'],
  ['self.int / 0 == 1', 'division by zero'],
  ['9223372036854775807 + self.int > 0', 'integer overflow'],
  [
    'self.either > 1',
    "'no such overload': call arguments did not match a supported operator, function or macro signature for rule"
  ],
  ['[].min() == 1', 'min called on empty list'],
  ['self.ints.all(x, self.objects.all(y, y.size > 0))', 'no such key: size'],
  ['self.int == 8', 'Invalid value: "object": failed rule: self.int == 8']
]

t.test('invalid expressions report the same errors as upstream', async t => {
  for (const [rule, expectedError] of failingExpressions)
    t.ok(evaluate(rule).includes(expectedError), `${rule.slice(0, 60)}: ${evaluate(rule).slice(0, 300)}`)
  t.equal(evaluate(`${'true && '.repeat(5000)}true`), 'holds')
})

t.test('field names that are not CEL identifiers are escaped', async t => {
  const names = {
    namespace: '__namespace__',
    'a.b': 'a__dot__b',
    'a-b': 'a__dash__b',
    'a/b': 'a__slash__b',
    a__b: 'a__underscores__b',
    int: 'int'
  }
  for (const [name, escaped] of Object.entries(names)) {
    t.equal(
      evaluate(`self.${escaped} == 1`, { type: 'object', properties: { [name]: { type: 'integer' } } }, { [name]: 1 }),
      'holds'
    )
  }
  t.equal(
    evaluate(
      'self.namespace == 1',
      { type: 'object', properties: { namespace: { type: 'integer' } } },
      { namespace: 1 }
    ),
    'holds'
  )
})

const list = (items: RuleSchema, maxItems?: number): RuleSchema => ({
  type: 'array',
  items,
  ...(maxItems === undefined ? {} : { maxItems })
})
const text = (maxLength?: number): RuleSchema => ({ type: 'string', ...(maxLength === undefined ? {} : { maxLength }) })
const integer: RuleSchema = { type: 'integer' }
const number: RuleSchema = { type: 'number' }

const estimatedCosts: readonly (readonly [rule: string, schema: RuleSchema, cost: number])[] = [
  ['self.all(x, true)', list(number), 4718591],
  ['self.all(x, true)', list(number, 10), 32],
  ['self.all(x, self.all(y, true))', list(number, 10), 352],
  ['self.all(x, x == 0.0)', list(number), 6291454],
  ['self.all(x, true)', { type: 'object', additionalProperties: number }, 1348169],
  ['self[1] == self[1]', list(text()), 314577],
  ["self.contains('test')", text(), 314574],
  ["self.contains('test')", text(10), 5],
  ["self.find('[0-9]+') == ''", text(), 629147],
  ["self.join(' ') == 'aa bb'", list(text(10), 10), 43],
  ['self.isSorted() == true', list(text(10), 10), 52],
  ['oldSelf.size() == self.size()', { type: 'object', additionalProperties: integer }, 5],
  ["self.contains('A')", { type: 'string', enum: ['A', 'LongValue'] }, 2],
  ['isQuantity(self)', { 'x-kubernetes-int-or-string': true }, 314574]
]

t.test('the estimated cost of a rule depends on the limits in its schema', async t => {
  for (const [rule, ruleSchema, cost] of estimatedCosts) {
    const result = compileRule({ schema: ruleSchema, rule: { rule } })
    t.equal(result.ok && result.rule.costMax, cost, rule)
  }
})

const actualCosts: readonly (readonly [rule: string, cost: number])[] = [
  ['size(self.array.filter(e, e%2 == 0)) == 3', 68],
  ['self.array.map(e, e * 20).filter(e, e > 50).exists(e, e == 60)', 194],
  ['self.array.transformList(i, e, e > 2, e * 2).size() > 0', 77],
  ['self.val.all(k, self.val[k] > 0)', 17],
  ["self.val.transformMapEntry(k, v, v > 1, {k + '2': v + 1}).size() == 1", 45],
  ["optional.none().or(optional.of('a')).hasValue()", 3],
  ["timestamp('1997-07-16T00:00:00.000Z') != timestamp('1997-07-16T00:00:00.001Z')", 1]
]

t.test('the runtime cost of a rule matches that of upstream', async t => {
  const ruleSchema = {
    type: 'object',
    properties: { array: list(integer), val: { type: 'object', additionalProperties: integer } }
  }
  const data = { array: [1, 1, 2, 2, 3, 3, 4, 5], val: { b: 1, d: 2 } }
  for (const [rule, cost] of actualCosts) {
    const result = compileRule({ schema: ruleSchema, rule: { rule } })
    t.equal(result.ok && budget - result.rule.evaluate({ self: data, budget }).budget, cost, rule)
  }
})

t.test('evaluation stops at the cost limit, even for operations that look cheap', async t => {
  const unboundedSchema = { type: 'object', properties: { ints: list(integer), text: text() } }
  const data = { ints: Array.from({ length: 20_000 }, (_, index) => index), text: 'a'.repeat(400_000) }
  const expensiveRules = [
    'self.ints.all(x, self.ints.all(y, true))',
    'self.ints.all(x, (self.ints + self.ints).size() > 0)', // Upstream does not charge for concatenating lists.
    '[self.ints].map(a, a + a).map(a, a + a).map(a, a + a).map(a, a + a).map(a, a + a).map(a, a + a).map(a, a + a).map(a, a + a).map(a, a + a).map(a, a + a).size() > 0',
    'self.text.matches("(x{100}){10}$")',
    'self.text.replace("", self.text) == ""',
    'self.ints.all(x, self.text.size() > 0)',
    'self.text.lastIndexOf(self.text + "b") == 0' // This search compares every pair of characters.
  ]
  for (const rule of expensiveRules) {
    const result = compileRule({ schema: unboundedSchema, rule: { rule } })
    const evaluation = result.ok ? result.rule.evaluate({ self: data, budget }) : undefined
    t.equal(evaluation?.budget, -1, rule)
    t.match(
      evaluation?.error?.message,
      "'operation cancelled: actual cost limit exceeded': no further validation rules will be run"
    )
  }
})

t.test('the cache of compiled regular expressions evicts entries to stay within its memory limit', async t => {
  const programs = new RegexCache(1 << 20)
  let peakSize = 0
  for (let n = 0; n < 40; n++) {
    programs.get(`(x{100}){10}${n}`) // Each compiled pattern takes about 200 kB.
    peakSize = Math.max(peakSize, programs.size)
  }
  t.ok(peakSize > 1 && peakSize < 10, `the cache holds between 2 and 9 patterns at its peak (actual: ${peakSize})`)
  t.equal(programs.get('a('), programs.get('a('), 'compile errors are cached too')
})
