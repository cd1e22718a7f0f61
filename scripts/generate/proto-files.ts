import { readdirSync } from 'node:fs'
import { join, relative, sep } from 'node:path'
import protobuf from 'protobufjs'

/** The declarations of one proto file, with all names resolved. */
export interface ProtoFile {
  /** The file's path joined with hyphens, such as `etcdserverpb-kv`. */
  readonly moduleName: string
  readonly types: readonly protobuf.Type[]
  /** Includes nested enums. */
  readonly enums: readonly protobuf.Enum[]
  readonly services: readonly protobuf.Service[]
  /** Returns the name of the module that declares `type`, which may come from any file. */
  moduleOf(type: protobuf.Type): string
}

export function loadProtoFiles(directory: string): ProtoFile[] {
  const paths = readdirSync(directory, { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith('.proto'))
    .map((path) => join(directory, path))
    .sort()
  const root = load(directory, paths)
  return paths.map((path) => readFile(root, directory, path))
}

function load(directory: string, paths: string[]): protobuf.Root {
  const root = new protobuf.Root()
  root.resolvePath = (_origin, target) =>
    paths.includes(target) ? target : join(directory, target)
  root.loadSync(paths, { keepCase: true, alternateCommentMode: true })
  root.resolveAll()
  return root
}

function readFile(root: protobuf.Root, directory: string, path: string): ProtoFile {
  const objects = declarations(root).filter((object) => object.filename === path)
  const types = objects.filter((object) => object instanceof protobuf.Type)
  const nested = types.flatMap((type) => type.nestedArray)
  return {
    moduleName: moduleName(directory, path),
    types,
    enums: [...objects, ...nested].filter((object) => object instanceof protobuf.Enum),
    services: objects.filter((object) => object instanceof protobuf.Service),
    moduleOf: (type) => moduleName(directory, type.filename ?? ''),
  }
}

function moduleName(directory: string, path: string): string {
  return relative(directory, path)
    .replace(/\.proto$/, '')
    .split(sep)
    .join('-')
}

/** Returns the top-level declarations of all packages. */
function declarations(namespace: protobuf.NamespaceBase): protobuf.ReflectionObject[] {
  return namespace.nestedArray.flatMap((object) =>
    object instanceof protobuf.Namespace && object.constructor === protobuf.Namespace
      ? declarations(object)
      : [object],
  )
}
