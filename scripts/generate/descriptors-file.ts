import type protobuf from 'protobufjs'
import descriptor, { type IDescriptorProto } from 'protobufjs/ext/descriptor.js'
import type { ProtoFile } from './proto-files.js'
import { generatedNotice } from './text.js'

type FileDescriptor = NonNullable<descriptor.IFileDescriptorSet['file']>[number]

/** Generates the module with the descriptors that reflection and the JSON gateway use. */
export function descriptorsFile(files: readonly ProtoFile[]): string {
  const root = files[0]?.types[0]?.root
  if (root === undefined) throw new Error('no messages found in the proto files')
  const { file = [] } = root.toDescriptor('proto3') as descriptor.IFileDescriptorSet
  for (const each of file) {
    for (const message of each.messageType ?? []) complete(root, `.${each.package}`, message)
  }
  const bytes = descriptor.FileDescriptorSet.encode({ file: inOrder(file) }).finish()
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
    const text = JSON.stringify([file.messageType, file.service])
    const imported = files.filter((each) => each !== file && text.includes(`".${each.package}.`))
    file.dependency = imported.map(({ name }) => name ?? '')
    imported.forEach(visit)
    ordered.add(file)
  }
  files.forEach(visit)
  return [...ordered]
}
