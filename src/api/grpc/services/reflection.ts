import { readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { PackageDefinition } from '@grpc/proto-loader'
import { packagePath } from '../../../base/disk/package-files.js'
import { excerpt } from '../../../base/encoding/quoting.js'
import { invariant } from '../../../base/errors/errors.js'
import type { CallContext } from '../../../net/rpc/call-context.js'
import { type ResponseSink, type Route, stream } from '../../../net/rpc/method.js'
import {
  ServerReflectionV1alphaService,
  ServerReflectionV1Service,
} from '../../../wire/generated/services.js'
import { reflectionV1 } from '../../../wire/index.js'
import { PacedSink } from '../call-options.js'
import { statusNumbers } from '../error-mapping.js'

type Request = reflectionV1.ServerReflectionRequest
type Response = reflectionV1.ServerReflectionResponse
type ResponseBody = Partial<Response>

/** grpc.reflection v1 and v1alpha, which differ only in name. */
export function reflectionRoutes(serviceNames: readonly string[]): Route[] {
  const names = [...serviceNames, ...ownNames].sort()
  let loading: Promise<Descriptors> | undefined
  const load = async (): Promise<Descriptors> => {
    try {
      return await Descriptors.load(packagePath('proto'))
    } catch (error) {
      // Retry on the next request: the error may be transient, such as EMFILE.
      loading = undefined
      throw error
    }
  }
  const reflect = async (
    requests: AsyncIterable<Request>,
    sink: ResponseSink<Response>,
    context: CallContext,
  ): Promise<void> => {
    loading ??= load()
    const descriptors = await loading
    const paced = new PacedSink(sink, context.signal)
    for await (const request of requests) {
      const body = responseTo(request, descriptors, names)
      paced.send(
        reflectionV1.ServerReflectionResponse.create({
          validHost: request.host,
          originalRequest: request,
          ...body,
        }),
      )
      await paced.ready()
    }
  }
  return [
    stream(ServerReflectionV1Service.serverReflectionInfo, reflect),
    stream(ServerReflectionV1alphaService.serverReflectionInfo, reflect),
  ]
}

const ownNames = ['grpc.reflection.v1.ServerReflection', 'grpc.reflection.v1alpha.ServerReflection']

function responseTo(
  request: Request,
  descriptors: Descriptors,
  serviceNames: readonly string[],
): ResponseBody {
  if (request.listServices !== undefined) {
    return { listServicesResponse: { service: serviceNames.map((name) => ({ name })) } }
  }
  if (request.fileByFilename !== undefined) {
    return filesOr(
      descriptors.file(request.fileByFilename),
      `file ${excerpt(request.fileByFilename)}`,
    )
  }
  if (request.fileContainingSymbol !== undefined) {
    const symbol = request.fileContainingSymbol
    return filesOr(descriptors.fileOfSymbol(symbol), `symbol ${excerpt(symbol)}`)
  }
  if (request.fileContainingExtension !== undefined) {
    const { containingType, extensionNumber } = request.fileContainingExtension
    return notFound(`extension ${extensionNumber} of ${excerpt(containingType)}`)
  }
  if (request.allExtensionNumbersOfType !== undefined) {
    const name = request.allExtensionNumbersOfType
    if (!descriptors.isMessage(name)) return notFound(`message ${excerpt(name)}`)
    return { allExtensionNumbersResponse: { baseTypeName: name, extensionNumber: [] } }
  }
  return failure(statusNumbers.InvalidArgument, 'empty reflection request')
}

function filesOr(files: readonly Buffer[] | undefined, what: string): ResponseBody {
  return files === undefined
    ? notFound(what)
    : { fileDescriptorResponse: { fileDescriptorProto: files } }
}

function notFound(what: string): ResponseBody {
  return failure(statusNumbers.NotFound, `${what} not found`)
}

function failure(errorCode: number, errorMessage: string): ResponseBody {
  return { errorResponse: { errorCode, errorMessage } }
}

/** A descriptor file as served to reflection clients. Each covers one package. */
interface DescriptorFile {
  /** An encoded google.protobuf.FileDescriptorProto. */
  readonly bytes: Buffer
  /** Names of the files that it imports. */
  readonly dependencies: ReadonlySet<string>
}

/** proto-loader's definition of a message or enum. All other definitions are services. */
interface TypeDefinition {
  readonly type: TypeDescriptor
  readonly fileDescriptorProtos: readonly Buffer[]
}

/** The members of a message or enum, as named in descriptor.proto. */
interface TypeDescriptor {
  readonly field?: readonly { readonly name: string }[]
  readonly nestedType?: readonly (TypeDescriptor & { readonly name: string })[]
  readonly enumType?: readonly { readonly name: string }[]
  readonly oneofDecl?: readonly { readonly name: string }[]
}

/** Message and service descriptors for a directory of proto files. */
class Descriptors {
  readonly #files: ReadonlyMap<string, DescriptorFile>
  /** Maps the fully qualified name of each service, method, message, enum and field to its file. */
  readonly #symbols: ReadonlyMap<string, string>
  readonly #messages: ReadonlySet<string>

  private constructor(
    files: ReadonlyMap<string, DescriptorFile>,
    symbols: ReadonlyMap<string, string>,
    messages: ReadonlySet<string>,
  ) {
    this.#files = files
    this.#symbols = symbols
    this.#messages = messages
  }

  /**
   * The first call takes about 100 ms of CPU time, half of it in one event loop turn to import the
   * loader.
   */
  static async load(protoDirectory: string): Promise<Descriptors> {
    const { load } = await import('@grpc/proto-loader')
    const names = await readdir(protoDirectory, { recursive: true })
    const protoFiles = names.filter((name) => name.endsWith('.proto'))
    const definitions = await load(protoFiles, { includeDirs: [protoDirectory], keepCase: true })
    const dependencies = await packageDependencies(protoDirectory, protoFiles)
    const symbols = new Map<string, string>()
    const messages = new Set<string>()
    for (const [name, definition] of Object.entries(definitions)) {
      const file = fileOfPackage(packageOf(name))
      for (const symbol of symbolsOf(name, definition)) symbols.set(symbol, file)
      if (isType(definition) && 'serialize' in definition) messages.add(name)
    }
    return new Descriptors(filesOf(definitions, dependencies), symbols, messages)
  }

  /**
   * Returns the file followed by its transitive dependencies, or undefined if it does not exist.
   */
  file(name: string): readonly Buffer[] | undefined {
    if (!this.#files.has(name)) return undefined
    const wanted = new Set([name])
    const found: Buffer[] = []
    for (const next of wanted) {
      const file = this.#files.get(next)
      invariant(file !== undefined, `${name} depends on missing descriptor ${next}`)
      found.push(file.bytes)
      for (const dependency of file.dependencies) wanted.add(dependency)
    }
    return found
  }

  /** Returns the file that defines a fully qualified name, if any. */
  fileOfSymbol(symbol: string): readonly Buffer[] | undefined {
    const file = this.#symbols.get(symbol)
    return file === undefined ? undefined : this.file(file)
  }

  isMessage(name: string): boolean {
    return this.#messages.has(name)
  }
}

function symbolsOf(name: string, definition: PackageDefinition[string]): string[] {
  if (isType(definition)) return [name, ...insideOf(name, definition.type)]
  return [name, ...Object.keys(definition).map((method) => `${name}.${method}`)]
}

function isType(
  definition: PackageDefinition[string],
): definition is PackageDefinition[string] & TypeDefinition {
  return Array.isArray(definition.fileDescriptorProtos)
}

function insideOf(name: string, type: TypeDescriptor): string[] {
  const named = [...(type.field ?? []), ...(type.enumType ?? []), ...(type.oneofDecl ?? [])]
  const nested = (type.nestedType ?? []).flatMap((inner) => [
    `${name}.${inner.name}`,
    ...insideOf(`${name}.${inner.name}`, inner),
  ])
  return [...named.map((inner) => `${name}.${inner.name}`), ...nested]
}

function filesOf(
  definitions: PackageDefinition,
  dependencies: ReadonlyMap<string, ReadonlySet<string>>,
): Map<string, DescriptorFile> {
  const files = new Map<string, DescriptorFile>()
  for (const definition of Object.values(definitions)) {
    if (!isType(definition)) continue
    for (const bytes of definition.fileDescriptorProtos) {
      const name = nameInside(bytes)
      const needed = dependencies.get(name) ?? new Set()
      files.set(name, { bytes: withDependencies(bytes, needed), dependencies: needed })
    }
    return files
  }
  return files
}

/** Computes dependencies between packages, which proto-loader omits from its descriptors. */
async function packageDependencies(
  directory: string,
  protoFiles: readonly string[],
): Promise<Map<string, Set<string>>> {
  const sources = await Promise.all(
    protoFiles.map(async (name) => [name, await readFile(join(directory, name), 'utf8')] as const),
  )
  const files = new Map(
    sources.map(([name, source]) => [
      name.replaceAll('\\', '/'),
      fileOfPackage(/^package ([\w.]+);/m.exec(source)?.[1] ?? ''),
    ]),
  )
  const dependencies = new Map<string, Set<string>>()
  for (const [name, source] of sources) {
    const own = files.get(name.replaceAll('\\', '/')) ?? ''
    const needed = dependencies.get(own) ?? new Set()
    dependencies.set(own, needed)
    for (const [, imported] of source.matchAll(/^import "(.+)";/gm)) {
      const file = files.get(imported ?? '')
      if (file !== undefined && file !== own) needed.add(file)
    }
  }
  return dependencies
}

/**
 * Field 3 of FileDescriptorProto is repeated, so dependencies can be appended to the encoded
 * message.
 */
function withDependencies(bytes: Buffer, dependencies: ReadonlySet<string>): Buffer {
  const added = [...dependencies].map((name) =>
    Buffer.concat([Buffer.from([0x1a, name.length]), Buffer.from(name)]),
  )
  return Buffer.concat([bytes, ...added])
}

/** Reads the name, which is the first field of FileDescriptorProto. */
function nameInside(bytes: Buffer): string {
  return bytes.toString('utf8', 2, 2 + (bytes[1] ?? 0))
}

/** Returns the file name that proto-loader generates for a package. */
function fileOfPackage(packageName: string): string {
  return `${packageName.replaceAll('.', '_')}.proto`
}

function packageOf(fullName: string): string {
  return fullName.slice(0, fullName.lastIndexOf('.'))
}
