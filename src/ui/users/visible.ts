/** Quotes a name or key with outer whitespace, which would otherwise look like one without. */
export function visible(text: string): string {
  return text === text.trim() ? text : `"${text}"`
}
