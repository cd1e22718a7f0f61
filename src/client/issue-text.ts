// Removes values from the messages of a schema's issues.

const hidden = '[hidden]'
/** Shorter values are too likely to be part of a message by chance. */
const minHiddenLength = 4

/** Does not recurse, because a stored value can be nested deeper than the stack allows. */
export function textsOf(value: unknown): string[] {
  const texts: string[] = []
  const values = [value]
  for (const each of values) {
    if (typeof each === 'string' || typeof each === 'number') texts.push(String(each))
    else if (typeof each === 'object' && each !== null && !ArrayBuffer.isView(each)) {
      for (const child of Object.values(each)) values.push(child)
    }
  }
  return texts
}

/** Any value can be a secret, such as a URL with a password, so none is kept. */
export function withoutValues(message: string, texts: readonly string[]): string {
  // valibot, zod 3 and ArkType append the input, which they may escape or shorten.
  let rest = message.replace(/(?:,| but)? (?:[Rr]eceived|\(was) ["'\d-].*$/s, '')
  const long = texts.filter(({ length }) => length >= minHiddenLength)
  for (const text of long.sort((a, b) => b.length - a.length)) rest = rest.replaceAll(text, hidden)
  // JSON.parse, in a transformation, quotes a part of its input.
  if (!rest.includes(' is not valid JSON')) return rest
  return rest.replace(/(?:Unexpected token .*|".*)(?= is not valid JSON)/s, hidden)
}
