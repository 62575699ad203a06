// Checks a path and its value against the schema of a kind. A missing field counts as empty, so a misspelled path would
// make a test that has the same result for every object.

import { formatSuggestions } from '../../../../faults/index.js'
import { findAtPath, isMap, type PathStep, type Schema, type Schemas } from '../../../../kubernetes/object/index.js'
import { getOwn } from '../../../../runtime/std/index.js'
import { knownWordsOf } from './known-words.js'
import type { OpenWord } from './open-word.js'

export interface KindSchema {
  readonly kind: string
  /** This is undefined if the kind's fields are not known, as in an aggregated API. */
  readonly root: Schema | undefined
  readonly models: Schemas
}

export interface PathCheck {
  /** These say why no object can have the path or the value. */
  readonly problems: string[]
  readonly openWords: OpenWord[]
}

/** A place in an object. Its steps select all items of each list on the way. */
interface Place {
  readonly schema: Schema | undefined
  readonly steps: readonly PathStep[]
  readonly text: string
}

type Filter = Extract<PathStep, { kind: 'filter' }>

const conditionStatus: Schema = { type: 'string', enum: ['True', 'False', 'Unknown'] }
const searchDepthMax = 5

export function checkPath(kind: KindSchema, steps: readonly PathStep[], value: unknown): PathCheck {
  const checker = new PathChecker(kind)
  for (const place of checker.follow({ schema: kind.root, steps: [], text: '' }, steps))
    checker.checkValue(place, value)
  return checker
}

const join = (text: string, name: string): string => (text === '' ? name : `${text}.${name}`)
const inList = (text: string, name: string): string => (/^\d+$/.test(name) ? `${text}[${name}]` : `${text}[*].${name}`)
const fieldOf = ({ text }: Place): string => text.replaceAll('[*]', '')
const isScalar = ({ type }: Schema): boolean => type !== undefined && type !== 'object' && type !== 'array'

/** A schema without properties allows any field, and so does one that preserves unknown fields. */
const allowsAnyField = (schema: Schema): boolean =>
  schema.properties === undefined ||
  schema.preserveUnknownFields === true ||
  'x-kubernetes-preserve-unknown-fields' in schema ||
  'x-kubernetes-embedded-resource' in schema

class PathChecker implements PathCheck {
  readonly problems: string[] = []
  readonly openWords: OpenWord[] = []
  readonly #kind: KindSchema

  constructor(kind: KindSchema) {
    this.#kind = kind
  }

  /** Returns the places to which the steps lead. A step with a problem leads nowhere. */
  follow(start: Place, steps: readonly PathStep[]): Place[] {
    return steps.reduce((places, step) => places.flatMap(place => this.#take(place, step)), [start])
  }

  checkValue(place: Place, value: unknown): void {
    if (value === null || value === '') return
    const schema = /(^|\.)conditions\.status$/.test(fieldOf(place)) ? conditionStatus : this.#resolve(place.schema)
    if (schema?.enum !== undefined) return this.#checkChoice(place, schema.enum.map(String), value)
    // 0 and false stand for a missing field.
    if (!value) return
    const text = String(value)
    if (schema?.omitEmpty === true && schema.type !== 'string' && (value === '0' || value === 'false'))
      return this.#require(false, `${place.text} is missing when it is ${text}: remove the quotes`)
    switch (schema?.type) {
      case 'integer':
      case 'number':
        return this.#require(String(Number(text)) === text, `${place.text} is a number`)
      case 'boolean':
        return this.#require(text === 'true' || text === 'false', `${place.text} is true or false`)
      case 'object':
        return this.#require(false, `${place.text} is a map: name one of its fields, or compare it with null`)
      case 'array':
        return this.checkValue(this.#itemsOf(place), value)
      default:
        if (typeof value === 'string' || schema?.type === 'string') this.#addValue(place, text)
    }
  }

  #take(place: Place, step: PathStep): Place[] {
    switch (step.kind) {
      case 'field':
        return this.#enterField(place, step.name)
      case 'either':
        return step.paths.flatMap(path => this.follow(place, path))
      case 'below':
        return [{ schema: undefined, steps: [...place.steps, step], text: `${place.text}.` }]
      case 'every':
        return this.#requireCollection(place, ['array', 'object'])
      case 'slice':
        if ((step.from ?? 0) > 0) this.#addKey(place, String(step.from), `${place.text}[${step.from}]`)
        return this.#requireCollection(place, ['array'])
      case 'filter':
        return this.#requireCollection(place, ['array']).map(items => this.#checkFilter(items, step))
    }
  }

  #enterField(place: Place, name: string): Place[] {
    const schema = this.#resolve(place.schema) ?? {}
    const text = join(place.text, name)
    const steps: PathStep[] = [...place.steps, { kind: 'field', name }]
    const declared = getOwn(schema.properties ?? {}, name)
    if (declared !== undefined) return [{ schema: declared, steps, text }]
    if (schema.type === 'array') this.problems.push(`${place.text} is a list: write ${inList(place.text, name)}`)
    else if (isScalar(schema)) this.problems.push(`${place.text} has no fields`)
    else if (!allowsAnyField(schema)) this.problems.push(this.#describeUnknownField(place, schema, name))
    else {
      this.#addKey(place, name, `the field ${text}`)
      return [{ schema: isMap(schema.additionalProperties) ? schema.additionalProperties : undefined, steps, text }]
    }
    return []
  }

  #describeUnknownField(place: Place, schema: Schema, name: string): string {
    const siblings = Object.keys(schema.properties ?? {})
    const elsewhere = this.#findField(place, name) ?? this.#findField({ schema: this.#kind.root, text: '' }, name)
    const advice = elsewhere === undefined ? formatSuggestions(name, siblings) : `it has ${elsewhere}`
    return `the kind ${this.#kind.kind} has no field ${join(place.text, name)}: ${advice}`
  }

  /** Returns the shortest path from a place to a field with this name. */
  #findField(start: Omit<Place, 'steps'>, name: string): string | undefined {
    let level = [start]
    for (let depth = 0; depth < searchDepthMax; depth++) {
      const fields = level.flatMap(({ schema, text }) => {
        const resolved = this.#resolve(schema)
        const holder = resolved?.items === undefined ? text : `${text}[*]`
        const properties = this.#resolve(resolved?.items ?? resolved)?.properties ?? {}
        return Object.entries(properties).map(([key, field]) => ({ key, schema: field, text: join(holder, key) }))
      })
      const found = fields.find(({ key }) => key === name)
      if (found !== undefined) return found.text
      level = fields
    }
    return undefined
  }

  #requireCollection(place: Place, types: readonly Schema['type'][]): Place[] {
    const type = this.#resolve(place.schema)?.type
    if (type === undefined || types.includes(type)) return [this.#itemsOf(place)]
    this.problems.push(`${place.text} is not a list`)
    return []
  }

  #itemsOf({ schema, steps, text }: Place): Place {
    return { schema: this.#resolve(schema)?.items, steps: [...steps, { kind: 'every' }], text: `${text}[*]` }
  }

  #checkFilter(items: Place, { left, operator, right }: Filter): Place {
    const operands = right === undefined ? [left] : [left, right]
    const places = operands.flatMap(operand => ('path' in operand ? this.follow(items, operand.path) : []))
    const literal = operands.find(operand => 'value' in operand)
    if (literal !== undefined && (operator === '==' || operator === '!='))
      for (const place of places) this.checkValue(place, literal.value)
    return items
  }

  #checkChoice({ text }: Place, choices: readonly string[], value: unknown): void {
    const word = String(value)
    if (choices.includes(word)) return
    const otherCase = choices.find(choice => choice.toLowerCase() === word.toLowerCase())
    if (otherCase !== undefined) this.problems.push(`${text} is never ${word}: write "${otherCase}"`)
    else if (value) this.problems.push(`${text} is never ${word}: it is one of ${choices.join(', ')}`)
  }

  #require(isValid: boolean, problem: string): void {
    if (!isValid) this.problems.push(problem)
  }

  /** Adds the key of a map, or the index of a list. */
  #addKey({ steps }: Place, word: string, description: string): void {
    const keysOf = (found: unknown): string[] => (typeof found === 'object' && found !== null ? Object.keys(found) : [])
    this.openWords.push({ word, description, wordsIn: object => findAtPath(steps, object).flatMap(keysOf) })
  }

  #addValue(place: Place, word: string): void {
    const field = fieldOf(place)
    const isConditionType = field === 'status.conditions.type'
    this.openWords.push({
      word,
      isPremise: isConditionType,
      description: isConditionType ? `the condition ${word}` : `${word} as its ${place.text}`,
      knownWords: knownWordsOf(this.#kind.kind, field),
      wordsIn: object => findAtPath(place.steps, object).map(String)
    })
  }

  #resolve(schema: Schema | undefined): Schema | undefined {
    return schema?.ref === undefined ? schema : this.#kind.models.get(schema.ref)
  }
}
