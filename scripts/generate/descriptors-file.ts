import type protobuf from 'protobufjs'
import descriptor, { type IDescriptorProto } from 'protobufjs/ext/descriptor/index.js'
import type { ProtoFile } from './proto-files.js'
import { generatedNotice } from './text.js'

type FileDescriptor = NonNullable<descriptor.IFileDescriptorSet['file']>[number]

/** The packages whose messages clients may send as JSON. */
const packages = ['authpb', 'etcdserverpb', 'metastore.v1', 'mvccpb', 'v3electionpb', 'v3lockpb']

/** The metastore services available as JSON. The rest of their package is left out. */
const ownServices = ['Admin', 'History', 'Keys', 'Topics']

/**
 * Generates the module with the base64-encoded descriptors of all messages used by the JSON
 * gateway.
 */
export function descriptorsFile(files: readonly ProtoFile[]): string {
  const root = files[0]?.types[0]?.root
  if (root === undefined) throw new Error('no messages found in the proto files')
  const { file = [] } = root.toDescriptor('proto3') as descriptor.IFileDescriptorSet
  const needed = file.filter((each) => packages.includes(each.package ?? ''))
  for (const each of needed) {
    for (const message of each.messageType ?? []) complete(root, `.${each.package}`, message)
    if (each.package === 'metastore.v1') keepOwnServices(each)
  }
  const bytes = descriptor.FileDescriptorSet.encode({ file: inOrder(needed) }).finish()
  const lines =
    Buffer.from(bytes)
      .toString('base64')
      .match(/.{1,96}/g) ?? []
  return [
    generatedNotice,
    '/** A google.protobuf.FileDescriptorSet, in base64. */',
    `export const descriptors = \`\n${lines.join('\n')}\n\`\n`,
  ].join('\n')
}

/** Removes all other services, and the types that the remaining ones do not reference. */
function keepOwnServices(file: FileDescriptor): void {
  file.service = (file.service ?? []).filter(({ name }) => ownServices.includes(name ?? ''))
  const messages = file.messageType ?? []
  const needed = new Set<(typeof messages)[number]>()
  const visit = (user: unknown): void => {
    const text = JSON.stringify(user)
    for (const message of messages) {
      if (needed.has(message) || !text.includes(`".${file.package}.${message.name}"`)) continue
      needed.add(message)
      visit(message)
    }
  }
  visit(file.service)
  file.messageType = [...needed]
  const kept = JSON.stringify(file.messageType)
  file.enumType = (file.enumType ?? []).filter(({ name }) =>
    kept.includes(`".${file.package}.${name}"`),
  )
}

/** Adds what protobufjs omits: JSON names and fully qualified type names. */
function complete(root: protobuf.Root, parent: string, message: IDescriptorProto): void {
  const path = `${parent}.${message.name}`
  for (const field of message.field ?? []) {
    field.jsonName = (field.name ?? '').replace(/_(.)/g, (_, letter) => letter.toUpperCase())
    if (!field.typeName) continue
    const found = root.lookupType(path).lookup(field.typeName)
    if (found === null) throw new Error(`${path}.${field.name}: unknown type ${field.typeName}`)
    field.typeName = found.fullName
  }
  for (const inner of message.nestedType ?? []) complete(root, path, inner)
}

/** Sorts the files in dependency order. Imports are inferred from type names. */
function inOrder(files: readonly FileDescriptor[]): FileDescriptor[] {
  const ordered = new Set<FileDescriptor>()
  const visit = (file: FileDescriptor): void => {
    const text = JSON.stringify(file.messageType)
    const imported = files.filter((each) => each !== file && text.includes(`".${each.package}.`))
    file.dependency = imported.map(({ name }) => name ?? '')
    imported.forEach(visit)
    ordered.add(file)
  }
  files.forEach(visit)
  return [...ordered]
}
