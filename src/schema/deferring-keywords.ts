// Makes a validator accept settings that can be valid for some expansion of their references.
// A deferred value satisfies its subschema, except where matching would count against the settings.

import { _, type Ajv, type KeywordCxt, Name, type SchemaCxt } from 'ajv'
import { assume, deferred, validation } from './validation-state.js'
import { callWithValue, isParent, replaceCode } from './value-keywords.js'

type Subschema = Parameters<KeywordCxt['subschema']>[0]

/** These apply subschemas to the children of a value. */
const descending = [
  'properties',
  'patternProperties',
  'additionalProperties',
  'unevaluatedProperties',
  'prefixItems',
  'items',
  'additionalItems',
  'unevaluatedItems',
  'contains',
]

export function useDeferredValues(ajv: Ajv): void {
  for (const keyword of descending) {
    replaceCode(ajv, keyword, (cxt, original) => original(skippingDeferred(cxt)))
  }
  replaceCode(ajv, 'contains', (cxt, original) => {
    if (cxt.parentSchema.maxContains === undefined) return original(cxt)
    // No single assumption suits both a lower and an upper limit.
    cxt.gen.if(
      callWithValue(cxt, hasDeferred),
      () => assumeCode(cxt, cxt.gen.name('valid')),
      () => cxt.gen.block(() => original(cxt)),
    )
  })
  replaceCode(ajv, 'not', (cxt, original) => {
    const subschema = (applied: Subschema, valid: Name) => {
      flip(cxt)
      const inner = cxt.subschema(applied, valid)
      flip(cxt)
      return inner
    }
    original(Object.create(cxt, { subschema: { value: subschema } }))
  })
  replaceCode(ajv, 'if', ifCode)
  replaceCode(ajv, 'oneOf', oneOfCode)
}

function skippingDeferred(cxt: KeywordCxt): KeywordCxt {
  const { gen, data } = cxt
  const subschema = (applied: Subschema, valid: Name) => {
    const { schemaProp, dataProp } = applied
    const schema = schemaProp === undefined ? cxt.schema : cxt.schema[schemaProp]
    if (dataProp === undefined || isConstant(schema)) return cxt.subschema(applied, valid)
    gen.if(_`${data}[${dataProp}] === ${gen.scopeValue('keyword', { ref: deferred })}`)
    assumeCode(cxt, valid)
    gen.else()
    const inner = cxt.subschema(applied, valid)
    gen.endIf()
    return inner
  }
  return Object.create(cxt, { subschema: { value: subschema } })
}

/** Whether the schema allows every value or none, as `true` and `{ not: {} }` do. */
function isConstant(schema: unknown): boolean {
  if (!isParent(schema)) return true
  const keywords = Object.keys(schema).filter((name) => !/^(?:title|description)$/.test(name))
  return keywords.every((name) => name === 'not' && isConstant(schema.not))
}

function hasDeferred(value: unknown): boolean {
  return value === deferred || (isParent(value) && Object.values(value).some(hasDeferred))
}

function assumeCode(cxt: KeywordCxt, valid: Name): void {
  const { gen } = cxt
  // The error is only counted, so it needs none of the keyword's parameters.
  const plain: KeywordCxt = Object.create(cxt, { def: { value: { ...cxt.def, error: undefined } } })
  gen.var(valid, _`${gen.scopeValue('keyword', { ref: assume })}()`)
  gen.if(_`!${valid}`, () => plain.error())
}

function stateOf({ gen }: KeywordCxt): Name {
  return gen.scopeValue('keyword', { ref: validation })
}

function flip(cxt: KeywordCxt): void {
  cxt.gen.assign(_`${stateOf(cxt)}.isLenient`, _`!${stateOf(cxt)}.isLenient`)
}

interface Verdicts {
  readonly matches: Name
  /** Under the opposite assumption about deferred values. */
  readonly matchesOtherwise: Name
  readonly inner: SchemaCxt
}

/** Runs the subschema a second time only if it meets a deferred value. Keeps the errors of `matches`. */
function bothWays(cxt: KeywordCxt, applied: Subschema): Verdicts {
  const { gen } = cxt
  const matches = gen.name('matches')
  const matchesOtherwise = gen.let('otherwise')
  const before = gen.const('assumptions', _`${stateOf(cxt)}.assumptions`)
  const errsCount = gen.const('_errs', new Name('errors'))
  const own: KeywordCxt = Object.create(cxt, { errsCount: { value: errsCount } })
  let inner: SchemaCxt = cxt.it
  flip(cxt)
  gen.forRange('pass', 0, 2, (pass) => {
    inner = cxt.subschema(applied, matches)
    gen.if(_`${pass} === 1`, () => gen.break())
    flip(cxt)
    gen.assign(matchesOtherwise, matches)
    gen.if(_`${stateOf(cxt)}.assumptions === ${before}`, () => gen.break())
    own.reset()
  })
  return { matches, matchesOtherwise, inner }
}

/** If the condition is open, either clause may turn out to apply. */
function ifCode(cxt: KeywordCxt, original: (cxt: KeywordCxt) => void): void {
  const { gen, parentSchema } = cxt
  if (parentSchema.then === undefined && parentSchema.else === undefined) return void original(cxt)
  const condition = { keyword: 'if', compositeRule: true, allErrors: false } as const
  const { matches, matchesOtherwise, inner } = bothWays(cxt, { ...condition, createErrors: false })
  cxt.mergeEvaluated(inner)
  cxt.reset()
  const isOpen = gen.const('open', _`${matches} !== ${matchesOtherwise}`)
  const clause = (keyword: string, when: boolean): Name => {
    const holds = gen.var('holds', true)
    if (parentSchema[keyword] === undefined) return holds
    gen.if(_`${isOpen} || ${matches} === ${when}`, () => {
      cxt.mergeValidEvaluated(cxt.subschema({ keyword }, holds), holds)
    })
    return holds
  }
  const first = clause('then', true)
  const second = clause('else', false)
  cxt.setParams({ ifClause: gen.const('ifClause', _`${first} ? "else" : "then"`) })
  cxt.result(
    _`(${isOpen} && ${stateOf(cxt)}.isLenient ? ${first} || ${second} : ${first} && ${second})`,
    () => cxt.reset(),
    () => cxt.error(true),
  )
}

/** One branch must be able to match, and no two may match whatever the references become. */
function oneOfCode(cxt: KeywordCxt): void {
  const { gen } = cxt
  const hasMatch = gen.let('valid', false)
  const certain = gen.const('certain', _`[]`)
  for (const schemaProp of (cxt.schema as unknown[]).keys()) {
    const branch = { keyword: 'oneOf', schemaProp, compositeRule: true } as const
    const { matches, matchesOtherwise, inner } = bothWays(cxt, branch)
    gen.if(matchesOtherwise, () => gen.code(_`${certain}.push(${schemaProp})`))
    gen.if(matches, () => {
      gen.assign(hasMatch, true)
      cxt.mergeEvaluated(inner, Name)
    })
  }
  cxt.setParams({ passing: gen.const('passing', _`${certain}.length > 1 ? ${certain} : null`) })
  cxt.result(
    _`(${hasMatch} && ${certain}.length < 2)`,
    () => cxt.reset(),
    () => cxt.error(true),
  )
}
