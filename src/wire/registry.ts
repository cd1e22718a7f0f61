// The descriptors of proto/. They take time and memory to load, so import this file lazily.

import {
  createFileRegistry,
  type DescMethod,
  type FileRegistry,
  fromBinary,
} from '@bufbuild/protobuf'
import { FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt'
import { descriptors } from './generated/descriptors.js'

/** Has one file descriptor per package. */
export const registry: FileRegistry = createFileRegistry(
  fromBinary(FileDescriptorSetSchema, Buffer.from(descriptors, 'base64')),
)

/** Looks up a method by gRPC path, such as `/etcdserverpb.KV/Put`. */
export function methodDescriptor(path: string): DescMethod | undefined {
  const [, service = '', name = ''] = path.split('/')
  return registry.getService(service)?.methods.find((method) => method.name === name)
}
