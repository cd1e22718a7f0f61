import { Fragment } from 'preact'
import { useState } from 'preact/hooks'
import { type Bytes, fromBase64, shown, shownLines } from '../base/bytes.js'
import { useLoaded, useSurroundings } from '../base/hooks.js'
import type { Server } from '../base/server.js'
import { tidied } from './format.js'

interface SchemaFile {
  readonly name?: string
  readonly json: string
}

/** The schemas that apply to `keys`. They are read when the user expands them. */
export function Schemas({ keys }: { readonly keys: readonly Bytes[] }) {
  const [isOpen, setIsOpen] = useState(false)
  return (
    <details class="schemas" onToggle={({ currentTarget }) => setIsOpen(currentTarget.open)}>
      <summary>Schema</summary>
      {isOpen && <SchemaFiles keys={keys} />}
    </details>
  )
}

function SchemaFiles({ keys }: { readonly keys: readonly Bytes[] }) {
  const { server } = useSurroundings()
  const { value: files, error } = useLoaded(() => readSchemas(server, keys), [server])
  if (error !== undefined) return <p>The schema could not be loaded: {error.message}.</p>
  if (files?.length === 0) return <p>Viewing a schema needs read access to its whole prefix.</p>
  return (
    <>
      {files?.map(({ title, text }) => (
        <Fragment key={title}>
          <p class="quiet mono">{title}</p>
          <pre class="editor">{text}</pre>
        </Fragment>
      ))}
    </>
  )
}

async function readSchemas(server: Server, keys: readonly Bytes[]) {
  const { rules = [] } = await server.call<{
    rules?: { prefix?: string; schema_bytes?: string }[]
  }>('metastore/rules/list')
  const applying = rules.filter(
    ({ prefix, schema_bytes }) =>
      schema_bytes !== undefined && keys.some((key) => key.startsWith(fromBase64(prefix))),
  )
  const schemas = applying.map(async ({ prefix }) => {
    const { schema } = await server.call<{ schema: { files: SchemaFile[] } }>(
      'metastore/rules/schema',
      { prefix },
    )
    return schema.files.map(({ name = '', json }) => ({
      title: `${shown(fromBase64(prefix))} · ${shownLines(name)}`,
      text: shownLines(tidied(json) ?? json),
    }))
  })
  return (await Promise.all(schemas)).flat()
}
