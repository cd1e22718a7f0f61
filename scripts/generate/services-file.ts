import type protobuf from 'protobufjs'
import { camelCase, fullName, namespaceName, pascalCase } from './names.js'
import type { ProtoFile } from './proto-files.js'
import { generatedNotice, importLines, indented } from './text.js'

/**
 * Generates a module for each service, and `services.ts`, which exports them all. Separate modules
 * and a constant for each method let the client load only the codecs that it uses. `messages` is the
 * specifier of the module with the codecs.
 */
export function serviceFiles(
  files: readonly ProtoFile[],
  services: readonly protobuf.Service[],
  messages: string,
): Map<string, string> {
  const typeNames = files.flatMap((file) => file.types.map((type) => type.name))
  const isUnique = (name: string): boolean =>
    typeNames.indexOf(name) === typeNames.lastIndexOf(name)
  const texts = new Map<string, string>()
  const exports = services.map((service) => {
    const name = serviceName(service, isUnique)
    const module = name.replace(/(?<!^)[A-Z]/g, '-$&').toLowerCase()
    texts.set(`${module}.ts`, serviceFile(service, isUnique, messages))
    return `export { ${name} } from './${module}.js'`
  })
  return texts.set('services.ts', `${generatedNotice}\n${exports.sort().join('\n')}\n`)
}

function serviceFile(
  service: protobuf.Service,
  isUnique: (name: string) => boolean,
  messages: string,
): string {
  const used = new Set<string>()
  const codec = (type: protobuf.Type): string => {
    const space = namespaceName(type)
    used.add(isUnique(type.name) ? type.name : space)
    return isUnique(type.name) ? type.name : `${space}.${type.name}`
  }
  const methods = service.methodsArray.flatMap((method) => methodLines(method, codec))
  const names = service.methodsArray.map(({ name }) => camelCase(name))
  const lines = [
    generatedNotice,
    ...importLines([...used], messages),
    '',
    ...methods,
    `export const ${serviceName(service, isUnique)} = {`,
    ...indented(names.map((name) => `${name}: ${name}Method,`)),
    '} as const',
  ]
  return `${lines.join('\n')}\n`
}

function serviceName(service: protobuf.Service, isUnique: (name: string) => boolean): string {
  const first = service.methodsArray[0]?.resolvedRequestType
  const version =
    first == null || isUnique(first.name)
      ? ''
      : pascalCase(namespaceName(first)).replace(/.*V/, 'V')
  return `${pascalCase(service.name)}${version}Service`
}

function methodLines(method: protobuf.Method, codec: (type: protobuf.Type) => string): string[] {
  const { resolvedRequestType: request, resolvedResponseType: response, parent } = method
  if (request === null || response === null || parent === null) {
    throw new Error(`${method.fullName} is not resolved`)
  }
  return [
    `export const ${camelCase(method.name)}Method = {`,
    `  path: '/${fullName(parent)}/${method.name}',`,
    `  kind: '${kindOf(method)}',`,
    `  request: ${codec(request)},`,
    `  response: ${codec(response)},`,
    '} as const',
    '',
  ]
}

function kindOf(method: protobuf.Method): string {
  if (method.requestStream) return method.responseStream ? 'bidi-stream' : 'client-stream'
  return method.responseStream ? 'server-stream' : 'unary'
}
