import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { parse } from 'yaml'
import { kubernetesObjects } from '../cluster/deploy/containers.js'
import { chartFlags } from '../sim/scenarios/chart-flags.js'
import { bucketUrl } from '../sim/world/bucket.js'
import { StartedProcess } from '../support/started-process.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { projectRoot } from '../tidy/source-tree.js'
import { firstChart, helm, parentChart, render } from './helm.js'

const read = (path: string) => readFileSync(join(projectRoot, path), 'utf8')
const ofKind = (objects, wanted: string) => objects.find(({ kind }) => kind === wanted)
const podOf = (objects) => ofKind(objects, 'StatefulSet').spec.template.spec
const allObjects = { tls: { certManager: true }, monitoring: { enabled: true } }
const mountedAt = (mountPath: string) => ({
  extraVolumes: [{ name: 'database', emptyDir: {} }],
  extraVolumeMounts: [{ name: 'database', mountPath }],
})

test.for([
  [{ image: '' }, 'image is required'],
  [{ replicas: 2 }, 'must be one of 1, 3, 5, 7'],
  [{ replicaCount: 5 }, "'replicaCount' not allowed"],
  [{ backup: { uri: 's3://bucket' } }, "'uri' not allowed"],
  [{ memory: '512m' }, "'/memory'"],
  [{ historyRetention: '7d' }, 'such as 168h'],
  [{ historyRetention: 7 }, 'such as 168h'],
  [{ backup: { url: '/mnt/backups' } }, 'set backup.claimName instead'],
  [{ backup: { url: 's3://bucket', claimName: 'backups' } }, 'choose one'],
  [{ backup: { secretName: 's3' } }, 'without backup.url'],
  [{ backup: { keySecretName: 'key' } }, 'without a backup'],
  [{ backup: { url: 's3://bucket' } }, 'set backup.plaintext=true'],
  [{ backup: { claimName: 'backups' } }, 'set backup.keySecretName'],
  [{ backup: { url: 's3://bucket', keySecretName: 'key', plaintext: true } }, 'choose one'],
  [{ tls: { extraHosts: ['db.example.com'] } }, 'needs tls.certManager'],
  [{ extraArgs: ['--data-dir=/tmp'] }, '--data-dir, which the chart sets'],
  [{ extraArgs: ['--config-file=/tls/metastore.yaml'] }, 'would replace all'],
  [{ extraArgs: ['--backup-directory=/tmp'] }, 'set backup.url or backup.claimName'],
  [{ extraArgs: ['--force-new-cluster'] }, 'would apply to all'],
  [{ fullnameOverride: 'db-' }, 'invalid fullnameOverride "db-"'],
  [{ enabled: false }, 'condition: metastore.enabled'],
  [{ podLabels: { 'app.kubernetes.io/name': 'db' } }, 'name, which the chart sets'],
  [{ podLabels: { 'app.kubernetes.io/instance': '' } }, 'instance, which the chart sets'],
  [{ podLabels: { critical: true } }, 'want string'],
  [{ podAnnotations: { port: 2381 } }, 'want string'],
  [{ extraVolumes: [{ name: 'data' }] }, '"data", which is taken'],
  [{ extraVolumes: [{ name: 'crl' }, { name: 'crl' }] }, '"crl", which is taken'],
  [{ ...mountedAt('/crl'), extraVolumes: [] }, 'add it to extraVolumes'],
  [mountedAt('/data/metastore'), 'outside /data'],
  [mountedAt('//tls/'), 'outside /tls'],
  [mountedAt('data'), 'does not match pattern'],
] as const)('%j is rejected with %j', async ([values, message]) => {
  const { code, output } = await helm('template', values)
  expect(output).toContain(message)
  expect(code).toBe(1)
})

test('a release name that no Service can have is rejected', async () => {
  const { output } = await helm('template', {}, { release: 'prod.db' })
  expect(output).toContain('invalid release name "prod.db"')
})

test("the simulator's scenarios use the chart's flags", async () => {
  const objects = await render({ replicas: 1, backup: { url: bucketUrl, plaintext: true } })
  const [{ args }] = ofKind(objects, 'StatefulSet').spec.template.spec.containers
  const domain = 'metastore-members.apps.svc'
  const list = `metastore-0=https://metastore-0.${domain}:2380`
  expect(args.filter((flag) => !flag.includes('=/'))).toEqual(
    chartFlags('$(POD_NAME)', `$(POD_NAME).${domain}`, list),
  )
})

test('values reach the pod unchanged', async () => {
  const placement = {
    serviceAccountName: 'backups',
    imagePullSecrets: [{ name: 'registry' }],
    nodeSelector: { ssd: 'true' },
    tolerations: [{ operator: 'Exists' }],
  }
  const backup = { url: 's3://bucket/a: #b', secretName: '123' }
  const extraArgs = ['--cors=*', '--backup-key-file=/own/backup.key']
  const values = { ...placement, backup, extraArgs, replicas: 5, historyRetention: 0, cpu: 2 }
  const { spec } = ofKind(await render(values, { release: 'no' }), 'StatefulSet').spec.template
  expect(spec).toMatchObject(placement)
  const [{ args, envFrom, resources }] = spec.containers
  expect(envFrom).toEqual([{ secretRef: { name: '123' } }])
  expect(resources).toEqual({ requests: { cpu: '2', memory: '1Gi' }, limits: { memory: '1Gi' } })
  expect(args).toEqual(
    expect.arrayContaining([
      `--backup-directory=${backup.url}`,
      '--restore-if-empty=true',
      '--auto-compaction-retention=0',
      expect.stringMatching(/,no-4=https:\/\/no-4\.no-members\.apps\.svc:2380$/),
      ...extraArgs,
    ]),
  )
})

test('labels, annotations, a priority class and volumes change only the pod', async () => {
  const podLabels = { 'app.kubernetes.io/part-of': 'shop', on: 'true', tier: '1e3', empty: '' }
  const podAnnotations = { port: '2381', template: '{{ .Release.Name }}: "a" #b\nc: <d>\n' }
  const added = { podLabels, podAnnotations, priorityClassName: '100', ...mountedAt('/database') }
  const expected = await render(allObjects)
  const { metadata, spec } = ofKind(expected, 'StatefulSet').spec.template
  Object.assign(metadata.labels, podLabels)
  metadata.annotations = podAnnotations
  spec.priorityClassName = '100'
  spec.volumes.push(...added.extraVolumes)
  spec.containers[0].volumeMounts.push(...added.extraVolumeMounts)
  expect(await render({ ...allObjects, ...added })).toEqual(expected)
})

test('monitoring scrapes the members, with the shipped alerts and dashboard', async () => {
  const labels = { release: 'prometheus' }
  const objects = await render({ monitoring: { enabled: true, labels } }, { release: 'config' })
  const [monitor, rule] = [ofKind(objects, 'PodMonitor'), ofKind(objects, 'PrometheusRule')]
  const pod = ofKind(objects, 'StatefulSet').spec.template
  expect(pod.metadata.labels).toMatchObject(monitor.spec.selector.matchLabels)
  const [{ port, relabelings }] = monitor.spec.podMetricsEndpoints
  expect(pod.spec.containers[0].ports).toContainEqual({ name: port, containerPort: 2381 })
  expect(relabelings[0]).toMatchObject({ targetLabel: 'job', replacement: 'metastore-config' })
  for (const { metadata } of [monitor, rule]) expect(metadata.labels).toMatchObject(labels)

  const advice = 'run `npm run generate`'
  expect(rule.spec, advice).toEqual(parse(read('deploy/alerts.yml')))
  const dashboard = ofKind(objects, 'ConfigMap').data['metastore.json']
  expect(dashboard, advice).toBe(read('deploy/grafana-dashboard.json'))
})

test('a pod stays unready for longer than DNS is cached, unless it has no peers', async () => {
  const delayOf = (objects) => podOf(objects).containers[0].readinessProbe.initialDelaySeconds
  expect(delayOf(kubernetesObjects())).toBeGreaterThan(30)
  expect(delayOf(await render({}))).toBeGreaterThan(30)
  expect(delayOf(await render({ replicas: 1 }))).toBeUndefined()
})

test.for([[null], ['']])(
  'security contexts are overridden by field, and %j removes one',
  async ([none]) => {
    const podSecurityContext = { runAsUser: none, runAsGroup: 0, fsGroup: none }
    const securityContext = { readOnlyRootFilesystem: false, runAsUser: 1_000_680_000 }
    const pod = podOf(await render({ podSecurityContext, securityContext }))
    expect(pod.securityContext).toEqual({
      runAsNonRoot: true,
      runAsGroup: 0,
      fsGroupChangePolicy: 'OnRootMismatch',
      seccompProfile: { type: 'RuntimeDefault' },
    })
    expect(pod.containers[0].securityContext).toEqual({
      ...securityContext,
      allowPrivilegeEscalation: false,
      capabilities: { drop: ['ALL'] },
    })
  },
)

test.for([{}, allObjects])('fullnameOverride replaces the release name in %j', async (values) => {
  const overridden = await render({ ...values, fullnameOverride: 'db' }, { release: 'prod.shop' })
  expect(overridden).toEqual(await render(values, { release: 'db' }))
})

test('a parent chart can name, configure and disable its clusters', async () => {
  await using folder = await temporaryFolder('parent')
  const common = { enabled: true, image: 'metastore:1', podSecurityContext: { runAsUser: '' } }
  const chart = parentChart(folder.path, {
    config: common,
    locks: { ...common, fullnameOverride: 'locks' },
    unused: { enabled: false },
  })
  const objects = await render({ global: { region: 'west' } }, { chart, release: 'shop' })
  const sets = objects.filter(({ kind }) => kind === 'StatefulSet')
  expect(sets.map(({ metadata }) => metadata.name)).toEqual(['shop', 'locks'])
  for (const { metadata, spec } of sets) {
    expect(spec.selector.matchLabels['app.kubernetes.io/instance']).toBe(metadata.name)
    expect(spec.template.spec.securityContext).not.toHaveProperty('runAsUser')
  }
})

/** An object without the parts that a new chart may change. */
function stableParts({ kind, metadata: { name, namespace, labels }, spec }) {
  const identity = { kind, name, namespace, labels }
  if (kind === 'PrometheusRule') return identity
  if (kind !== 'StatefulSet') return { ...identity, spec }
  const { containers, terminationGracePeriodSeconds: _, ...pod } = spec.template.spec
  const [{ args, securityContext }] = containers
  const defaults = { updateStrategy: { type: 'RollingUpdate', rollingUpdate: { partition: 0 } } }
  return {
    ...identity,
    ...defaults,
    ...spec,
    template: spec.template.metadata,
    pod,
    args,
    securityContext,
  }
}

test.for([
  ['metastore', {}],
  ['config', { ...allObjects, replicas: 5, storage: { size: '20Gi', className: 'ssd' } }],
] as const)(
  'release %s keeps the names, selectors and immutable fields of 0.5.0',
  async ([release, values]) => {
    await using folder = await temporaryFolder('chart')
    const before = await render(values, { release, chart: await firstChart(folder.path) })
    expect((await render(values, { release })).map(stableParts)).toEqual(before.map(stableParts))
  },
)

test('recovery mode repeats extraArgs as variables, each once', async () => {
  const extraArgs = [
    '--backup-include-records',
    '--initial-cluster-token=first',
    '--initial-cluster-token=a=b, "c"',
    '--early-compaction=off',
  ]
  const { env } = podOf(await render({ recovery: true, extraArgs })).containers[0]
  expect(env).toContainEqual({ name: 'ETCD_BACKUP_INCLUDE_RECORDS', value: 'true' })
  expect(env).toContainEqual({ name: 'ETCD_INITIAL_CLUSTER_TOKEN', value: 'a=b, "c"' })
  expect(new Set(env.map(({ name }) => name)).size).toBe(env.length)
})

// Process 1 of a container ignores a signal that it does not handle, which delays the pod's deletion.
test('a waiting pod handles SIGTERM before it writes anything', async () => {
  const [command, flag, script] = podOf(await render({ recovery: true })).containers[0].command
  await using folder = await temporaryFolder('waiting-pod')
  const args = [flag, `echo() { kill -TERM $$; }; ${script}`]
  expect(await StartedProcess.run({ command, args, cwd: folder.path })).toMatchObject({ code: 0 })
})
