import { build } from 'esbuild'

/** A JSX node: an HTML element or a pure function component. */
interface Element {
  readonly type: string | ((props: Properties) => Node)
  readonly props: Properties
}

type Node = Element | readonly Node[] | string | undefined
type Properties = { readonly children?: Node } & Readonly<Record<string, unknown>>

/**
 * Renders the exported component `name` to HTML, without props. The component must not use state or
 * effects.
 */
export async function renderComponent(file: string, name: string): Promise<string> {
  const { outputFiles } = await build({
    entryPoints: [file],
    bundle: true,
    format: 'esm',
    write: false,
  })
  const code = Buffer.from(outputFiles[0]?.contents ?? []).toString('base64')
  const exported = await import(`data:text/javascript;base64,${code}`)
  return markupOf({ type: exported[name], props: {} })
}

function markupOf(node: Node): string {
  if (node === undefined) return ''
  if (typeof node === 'string') return escaped(node)
  if (!('type' in node)) return node.map(markupOf).join('')
  const { type, props } = node
  if (typeof type === 'function') return markupOf(type(props))
  const { children, ...attributes } = props
  const set = Object.entries(attributes).filter(([, value]) => value !== undefined)
  const words = set.map(([key, value]) => ` ${key}="${escaped(String(value))}"`)
  return `<${type}${words.join('')}>${markupOf(children)}</${type}>`
}

function escaped(text: string): string {
  return text.replace(/[&<"]/g, (letter) => `&#${letter.charCodeAt(0)};`)
}
