import { readFileSync } from 'node:fs'
import { parse, parseAllDocuments } from 'yaml'

/** What a container runtime would start for one member. */
export interface Container {
  readonly host: string
  readonly args: readonly string[]
  readonly env: Readonly<Record<string, string>>
  /** Where its volume is mounted. */
  readonly mountPath: string
  /** The port to which clients are routed. */
  readonly clientPort: number
  /** The URLs that the runtime probes, as seen from inside the container. */
  readonly probes: readonly string[]
  /** The arguments of the `metastore` command that the runtime runs as a health check. */
  readonly healthCheck?: readonly string[] | undefined
}

interface ComposeService {
  readonly command?: string[]
  readonly environment: Record<string, string>
  readonly healthcheck: { readonly test: string[] }
  readonly ports: string[]
  readonly volumes: string[]
}

const read = (name: string) =>
  readFileSync(new URL(`../../../deploy/${name}`, import.meta.url), 'utf8')

/** The variables that the Dockerfile sets. */
function imageEnvironment(): Record<string, string> {
  const lines = [...read('Dockerfile').matchAll(/^ENV (.*)/gm)]
  return Object.fromEntries(
    lines.flatMap(([, pairs]) => pairs.split(' ').map((pair) => pair.split('='))),
  )
}

/** The arguments that the Dockerfile's health check passes to `metastore`. */
export function imageHealthCheck(): string[] {
  const [, command] = /^HEALTHCHECK .*CMD (.*)/m.exec(read('Dockerfile')) ?? []
  return argumentsOf(JSON.parse(command))
}

function argumentsOf([program, ...args]: string[]): string[] {
  if (program !== 'metastore') throw new Error(`the health check runs ${program}`)
  return args
}

export function composeContainers(): Container[] {
  const { services } = parse(read('compose.yaml'), { merge: true })
  return Object.entries<ComposeService>(services).map(([host, service]) => ({
    host,
    args: service.command ?? [],
    env: { ...imageEnvironment(), ...service.environment },
    mountPath: service.volumes[0].split(':')[1],
    clientPort: Number(service.ports[0].split(':').at(-1)),
    probes: [],
    healthCheck: argumentsOf(service.healthcheck.test.slice(1)),
  }))
}

export function kubernetesObjects(file = 'kubernetes.yaml') {
  return parseAllDocuments(read(file)).map((document) => document.toJS())
}

export function kubernetesContainers(objects = kubernetesObjects()): Container[] {
  const { metadata, spec } = objects.find(({ kind }) => kind === 'StatefulSet')
  const service = objects.find(({ kind, spec }) => kind === 'Service' && spec.clusterIP !== 'None')
  const [container] = spec.template.spec.containers
  const portOf = (name: string): number =>
    container.ports.find((port: { name: string }) => port.name === name).containerPort
  return Array.from({ length: spec.replicas }, (_, ordinal) => {
    const pod = `${metadata.name}-${ordinal}`
    const fields: Record<string, string> = { 'metadata.name': pod, 'metadata.namespace': 'apps' }
    const env: Record<string, string> = {}
    const expand = (text: string) => text.replace(/\$\((\w+)\)/g, (all, name) => env[name] ?? all)
    for (const { name, value, valueFrom } of container.env) {
      env[name] = valueFrom === undefined ? expand(value) : fields[valueFrom.fieldRef.fieldPath]
    }
    return {
      host: `${pod}.${spec.serviceName}.apps.svc`,
      args: container.args.map(expand),
      env: { ...imageEnvironment(), ...env },
      mountPath: container.volumeMounts[0].mountPath,
      clientPort: portOf(service.spec.ports[0].targetPort),
      probes: [container.startupProbe, container.livenessProbe, container.readinessProbe]
        .filter(Boolean)
        .map(({ httpGet }) => `http://127.0.0.1:${portOf(httpGet.port)}${httpGet.path}`),
    }
  })
}
