import { createPrivateKey, X509Certificate } from 'node:crypto'
import {
  appendFileSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { createSecureContext } from 'node:tls'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { generateBackupKey } from '../../../../src/archive/target/index.js'
import { platformFiles } from '../../../../src/base/disk/platform-files.js'
import { readInvocation } from '../../../../src/cli/parsing/command-line.js'
import { readConfigText } from '../../../../src/member/configuration/index.js'
import { Authority, daysFromNow } from '../../../support/certificates.js'
import { sourced } from '../../../support/init-cluster.js'
import { runLine } from '../../../support/run-command.js'
import { type TemporaryFolder, temporaryFolder } from '../../../support/temporary-folder.js'

let folder: TemporaryFolder
beforeEach(async () => {
  folder = await temporaryFolder('setup')
})
afterEach(async () => {
  vi.useRealTimers()
  vi.restoreAllMocks()
  await folder[Symbol.asyncDispose]()
})

const pathOf = (name: string) => join(folder.path, name)
const read = (name: string) => readFileSync(pathOf(name), 'utf8')
const certificate = (name: string) => new X509Certificate(read(name))
const run = (line: string) => runLine(`${line} --dir ${folder.path}`, {})

async function succeed(line: string) {
  const { code, out, err } = await run(`${line} --json`)
  expect(code, err).toBe(0)
  return JSON.parse(out)
}

/** The text of every file, by its relative path. */
function files(): Record<string, string> {
  const names = readdirSync(folder.path, { recursive: true, encoding: 'utf8' }).sort()
  const found = names.filter((name) => statSync(pathOf(name)).isFile())
  return Object.fromEntries(found.map((name) => [name.replaceAll('\\', '/'), read(name)]))
}

function configurationOf(name: string) {
  const words = ['--config-file', pathOf(`${name}/metastore.yaml`)]
  const { configuration, warnings } = readInvocation({
    words,
    environment: {},
    readFile: readConfigText,
  })
  expect(warnings).toEqual([])
  return configuration
}

test('keys are private, and the CA keys are only in admin', async () => {
  await succeed('init a=10.0.0.1')
  await succeed('cert client shop')
  await succeed('cert browser ann')
  const all = Object.entries(files())
  const keys = all.filter(([name, text]) => text.includes('PRIVATE KEY') || name === 'ann.p12')
  expect(keys.map(([name]) => name)).toEqual([
    'a/peer.key',
    'a/server.key',
    'admin/ca.key',
    'admin/peer-ca.key',
    'admin/root.key',
    'ann.p12',
    'shop/client.key',
  ])
  expect(new Set(keys.map(([, text]) => text)).size).toBe(keys.length)
  const mode = process.platform === 'win32' ? 0o666 : 0o600
  for (const [name] of keys) expect(statSync(pathOf(name)).mode & 0o777, name).toBe(mode)
})

const initEncrypted = 'init a=10.0.0.1 b=10.0.0.2 --backup-url s3://bucket/prod'

test('the backup key is private, and only admin and the members have it', async () => {
  expect((await run('init --encrypt-backups a=10.0.0.1')).err).toContain('needs --backup-url')
  expect((await run(initEncrypted)).out).toContain('If you lose that key, you lose the backups')
  await succeed('cert client root')
  const keys = Object.entries(files()).filter(([, text]) => text.includes('AGE-SECRET-KEY'))
  expect(keys).toEqual(['a', 'admin', 'b'].map((name) => [`${name}/backup.key`, keys[0][1]]))
  for (const [name] of keys) {
    expect(statSync(pathOf(name)).mode).toBe(statSync(pathOf('admin/ca.key')).mode)
  }
  expect(configurationOf('a').backups.keyFile).toBe(pathOf('a/backup.key'))
})

test('init says what its backups and audit log cost, and later members get the same', async () => {
  expect((await run(initEncrypted)).out).toMatch(/30 days.*32 copies.*\n.*audit\.log.*100 MiB/)
  await succeed('cert member c=10.0.0.3')
  for (const name of 'ac') {
    expect(configurationOf(name)).toMatchObject({
      backups: { continuous: { retentionMs: 30 * 86_400_000 } },
      auditLog: {
        path: pathOf(`${name}/audit.log`),
        onlyAdmin: true,
        rotation: { maxBytes: 10 * 2 ** 20, maxBackups: 9 },
      },
    })
  }
})

test('a later member of a cluster without an audit log or a retention gets neither', async () => {
  await succeed('init a=10.0.0.1 --backup-url s3://bucket/prod')
  const settings = /^(audit-log|.*log-rotation|backup-retention).*\n/gm
  writeFileSync(pathOf('a/metastore.yaml'), read('a/metastore.yaml').replace(settings, ''))
  await succeed('cert member b=10.0.0.2')
  expect(read('b/metastore.yaml')).not.toMatch(settings)
})

test('an unencrypted backup must be asked for, and stays so for later members', async () => {
  expect((await run(`${initEncrypted} --encrypt-backups=no`)).err).toContain('true or false')
  await succeed(`${initEncrypted} --encrypt-backups=false`)
  for (const step of ['start', 'keys', 'finish']) await succeed(`cert rotate ${step}`)
  await succeed('cert member c=10.0.0.3')
  expect(Object.keys(files()).filter((name) => name.endsWith('backup.key'))).toEqual([])
  for (const name of 'ac') expect(configurationOf(name).backups.keyFile).toBeUndefined()
})

test("an env file replaces another folder's backup key, but not the user's own", async () => {
  await succeed(initEncrypted)
  await runLine(`init a=10.0.0.1 --dir ${pathOf('plain')}`, {})
  const keyAfter = (script: string) => {
    writeFileSync(pathOf('script'), script)
    return sourced('sh', pathOf('script'), folder.path).METASTORE_BACKUP_KEY_FILE
  }
  expect(keyAfter('. admin/env')).toBe(pathOf('admin/backup.key'))
  expect(keyAfter('. admin/env; . plain/admin/env')).toBeUndefined()
  expect(keyAfter('export METASTORE_BACKUP_KEY_FILE=/backup.key; . plain/admin/env')).toBe(
    '/backup.key',
  )
  writeFileSync(pathOf('plain/admin/backup.key'), 'added later')
  expect(keyAfter('. admin/env; . plain/admin/env')).toBe(pathOf('plain/admin/backup.key'))
})

test('a rotation keeps a changed backup key, and a new member gets it', async () => {
  await succeed(initEncrypted)
  for (const name of ['a', 'admin'])
    appendFileSync(pathOf(`${name}/backup.key`), await generateBackupKey())
  const keys = () => ['a', 'b', 'admin'].map((name) => read(`${name}/backup.key`))
  const before = keys()
  for (const step of ['start', 'keys', 'finish']) await succeed(`cert rotate ${step}`)
  expect(keys()).toEqual(before)
  await succeed('cert member c=10.0.0.3')
  expect(read('c/backup.key')).toBe(read('admin/backup.key'))
  expect(configurationOf('c').backups.keyFile).toBe(pathOf('c/backup.key'))
})

test('no member is issued while the backup key is missing or invalid', async () => {
  await succeed(initEncrypted)
  rmSync(pathOf('admin/backup.key'))
  expect((await run('cert member c=10.0.0.3')).err).toContain('copy it from a member')
  writeFileSync(pathOf('admin/backup.key'), '')
  expect((await run('cert member c=10.0.0.3')).err).toContain(pathOf('admin/backup.key'))
  writeFileSync(pathOf('admin/backup.key'), read('a/backup.key'))
  await succeed('cert member c=10.0.0.3')
})

test('a rebuilt admin gets the backup key on which the members agree', async () => {
  await succeed(initEncrypted)
  const env = read('admin/env')
  rmSync(pathOf('admin'), { recursive: true })
  appendFileSync(pathOf('b/backup.key'), await generateBackupKey())
  expect((await run('cert rotate start')).err).toContain('differ; move the outdated one away')
  writeFileSync(pathOf('a/backup.key'), read('b/backup.key'))
  await succeed('cert rotate start')
  expect([read('admin/backup.key'), read('admin/env')]).toEqual([read('b/backup.key'), env])
})

test.each([
  ['10.0.0.1', 'https://10.0.0.1:2379', 'https://10.0.0.1:2380', '10.0.0.1'],
  ['DB.example.com:3000', 'https://0.0.0.0:3000', 'https://db.example.com:3001', 'db.example.com'],
  ['fd00:0::1', 'https://[fd00::1]:2379', 'https://[fd00::1]:2380', 'fd00::1'],
  ['[::1]:3000', 'https://[::1]:3000', 'https://[::1]:3001', '::1'],
])(
  'a member at %s listens on %s, in a folder that was moved',
  async (address, listen, peer, host) => {
    await succeed(`init no=${address} --san *.db.svc --backup-url s3://bucket/prod`)
    renameSync(pathOf('no'), pathOf('moved'))
    expect(read('moved/metastore.yaml')).not.toContain(folder.path)
    expect(configurationOf('moved')).toMatchObject({
      name: 'no',
      dataDirectory: pathOf('moved/data'),
      listenClientUrls: [{ text: listen }],
      initialAdvertisePeerUrls: [peer],
      peerTls: { files: { authorities: { path: pathOf('moved/peer-ca.crt') } } },
      autoCompaction: { mode: 'periodic', periodMs: 7 * 86_400_000 },
      earlyCompaction: 'new-cluster',
      backups: { directory: 's3://bucket/prod', continuous: {} },
      restoreIfEmpty: true,
    })
    for (const each of ['moved/server.crt', 'moved/peer.crt'].map(certificate)) {
      expect(host.includes('example') ? each.checkHost(host) : each.checkIP(host)).toBe(host)
      expect(each.checkHost('pod.db.svc')).toBe('*.db.svc')
      expect(Date.parse(each.validFrom)).toBeLessThan(daysFromNow(-0.9).getTime())
    }
  },
)

test.each([
  ['init a', 'use NAME=HOST'],
  ['init ../a=h', 'invalid member name'],
  ['init Admin=h', "the administrator's folder"],
  ['init a=h A=i', 'two members are named'],
  ['init a=https://h:2379', 'without a scheme'],
  ['init a=10.0.0.256', 'invalid host'],
  ['init a=0.0.0.0', 'at which others reach'],
  ['init a=h:65535', 'the port must be'],
  ['init a=localhost b=127.0.0.1:2381', 'would share a port'],
  ['init a=h --san *', 'invalid host'],
  ['init a=h --days 0', '--days'],
  ['init a=h --backup-url gs://bucket', '--backup-url'],
  ['init a=h --backup-url DIR/a/backups', 'must be outside'],
  ['cert client x,CN=root', 'invalid user name'],
  ['cert rotate all', 'use start, keys or finish'],
  ['cert browser ../root', 'invalid user name'],
])('%s is rejected and writes nothing', async (line, problem) => {
  const result = await run(line.replace('DIR', folder.path))
  expect(result).toMatchObject({ code: 2, err: expect.stringContaining(problem) })
  expect(readdirSync(folder.path)).toEqual([])
})

test('nothing is overwritten', async () => {
  await succeed('init a=h')
  await succeed('cert browser ann')
  const before = files()
  for (const line of ['init b=i', 'cert member a=i', 'cert client admin', 'cert browser ann']) {
    expect(await run(line)).toMatchObject({
      code: 1,
      err: expect.stringContaining('already exists'),
    })
  }
  expect(files()).toEqual(before)
})

test('init leaves nothing behind if its last step fails', async () => {
  vi.spyOn(platformFiles, 'rename')
    .mockImplementationOnce(async (from, to) => renameSync(from, to))
    .mockRejectedValueOnce(new Error('disk full'))
  expect(await run('init a=h')).toMatchObject({ code: 1, err: 'metastore: disk full\n' })
  expect(readdirSync(folder.path)).toEqual([])
})

test('a lost folder is written again, and a new or moved member joins', async () => {
  await succeed('init a=h b=i c=j --san db.svc')
  renameSync(pathOf('c'), pathOf('lost'))
  await succeed('cert member c=j')
  expect(read('c/metastore.yaml')).toBe(read('lost/metastore.yaml'))
  expect(read('c/peer.key')).not.toBe(read('lost/peer.key'))
  renameSync(pathOf('c'), pathOf('old'))
  await succeed('cert member c=k')
  await succeed('cert member d=l --san extra')
  for (const name of ['c', 'd']) expect(configurationOf(name).initialClusterState).toBe('existing')
  expect(certificate('d/peer.crt').subjectAltName).toBe('DNS:l, DNS:db.svc, DNS:extra')
  expect(read('admin/env')).toContain('https://h:2379,https://i:2379,https://k:2379,https://l:2379')
})

test("the other members' folders get the new list, and keep their edits", async () => {
  await succeed('init a=h')
  renameSync(pathOf('a'), pathOf('other-cluster'))
  remove('admin')
  await succeed('init a=h b=i c=j d=k')
  const edit = (name: string, from: string | RegExp, to: string) =>
    writeFileSync(
      pathOf(`${name}/metastore.yaml`),
      read(`${name}/metastore.yaml`).replace(from, to),
    )
  edit('a', /token: .*/, 'token: restored # edited')
  edit('d', /k:2380/g, 'k:3380')
  renameSync(pathOf('b'), pathOf('renamed'))
  renameSync(pathOf('c'), pathOf('c.old'))
  const { 'admin/cluster.json': _plan, 'admin/env': _env, ...expected } = files()
  const { out, err } = await run('cert member c=l --json')
  const updated = ['a/metastore.yaml', 'renamed/metastore.yaml']
  for (const name of updated) expected[name] = expected[name].replace('//j:', '//l:')
  expect(files()).toMatchObject(expected)
  expect(JSON.parse(out).updated).toEqual(updated.map(pathOf))
  expect(err).toMatch(/^.*d.metastore.yaml was not updated: its peer URL is not .*\n$/)
})

test('a certificate for root comes with a warning, and a browser file opens only with its password', async () => {
  await succeed('init a=h')
  const { out, err } = await run('cert browser root --json')
  expect(err).toContain('gives every permission')
  const pfx = readFileSync(pathOf('root.p12'))
  expect(() => createSecureContext({ pfx, passphrase: JSON.parse(out).password })).not.toThrow()
  expect(() => createSecureContext({ pfx, passphrase: '' })).toThrow('mac verify failure')
})

test('renewal changes only the validity, and extends the CAs near their end', async () => {
  await succeed('init a=fd00::1 --san *.db.svc --days 1')
  const leaves = ['a/peer.crt', 'a/server.crt', 'admin/root.crt']
  const namesOf = ({ subject, subjectAltName, keyUsage }) => [subject, subjectAltName, keyUsage]
  const renew = `cert renew ${pathOf('a')} ${pathOf('admin')}`
  appendFileSync(pathOf('a/ca.crt'), '# kept\n')
  const [before, names, oldCa] = [
    files(),
    leaves.map(certificate).map(namesOf),
    certificate('a/ca.crt'),
  ]
  const changed = () => Object.keys(files()).filter((name) => read(name) !== before[name])
  await succeed(renew)
  expect(changed()).toEqual(leaves)
  expect(Date.parse(certificate('a/peer.crt').validTo)).toBeGreaterThan(daysFromNow(364).getTime())

  vi.useFakeTimers({ toFake: ['Date'], now: daysFromNow(3651) })
  expect((await run('cert client shop')).err).toContain('the CA has expired')
  await succeed(renew)
  await succeed('cert client shop')
  expect(changed().filter((name) => name.endsWith('ca.crt'))).toHaveLength(5)
  expect(read('a/ca.crt')).toMatch(/-\n# kept\n$/)
  expect(leaves.map(certificate).map(namesOf)).toEqual(names)
  const server = certificate('a/server.crt')
  expect(server.checkPrivateKey(createPrivateKey(before['a/server.key']))).toBe(true)
  for (const ca of [oldCa, certificate('a/ca.crt')]) {
    expect(server.checkIssued(ca) && server.verify(ca.publicKey)).toBe(true)
  }
})

test("renewal signs nothing if one file is not the cluster's own", async () => {
  await succeed('init a=h')
  mkdirSync(pathOf('other'))
  const stranger = await Authority.create(certificate('a/ca.crt').subject.slice('CN='.length))
  writeFileSync(pathOf('other/client.crt'), (await stranger.issue({ commonName: 'root' })).cert)
  const before = files()
  for (const [name, problem] of [
    ['other', "not issued by this cluster's CAs"],
    ['a/server.key', 'is not a PEM certificate'],
    ['missing', 'no such file'],
  ]) {
    expect((await run(`cert renew ${pathOf('a')} ${pathOf(name)}`)).err).toContain(problem)
  }
  expect(files()).toEqual(before)
})

test('a missing or damaged admin folder is named', async () => {
  expect((await run('cert client shop')).err).toContain('or pass --dir')
  await succeed('init a=h')
  writeFileSync(pathOf('admin/ca.key'), read('admin/root.key'))
  expect((await run('cert client shop')).err).toContain('ca.key is unusable: it does not match')
  writeFileSync(
    pathOf('admin/cluster.json'),
    read('admin/cluster.json').replace('"h"', '"h\\nx: y"'),
  )
  expect((await run('cert member b=i')).err).toContain('cluster.json is unusable: invalid host')
})

test('a new folder for a known member asks for no edits, also after the members have changed', async () => {
  await succeed('init a=h b=i c=j --backup-url s3://bucket/p')
  const reissue = async (member: string, aside: string) => {
    renameSync(pathOf('c'), pathOf(aside))
    return (await run(`cert member ${member}`)).err
  }
  expect(await reissue('c=j', 'first')).toBe('')
  expect((await run('cert member d=k')).err).toBe('')
  expect(await reissue('c=j', 'second')).toBe('')
  expect(read('c/metastore.yaml')).toContain('c=https://j:2380,d=https://k:2380')
})

test('a plan of format 1 is read whole', async () => {
  await succeed('init a=h')
  remove('a')
  writeFileSync(
    pathOf('admin/cluster.json'),
    '{"version":1,"token":"0123456789abcdef","members":[{"name":"x","host":"x.test","port":3379,"sans":["own.test"]},{"name":"y","host":"::1","port":2379,"sans":[]}],"hasInitialMembers":true,"sans":["all.test"],"backupUrl":"s3://bucket/p"}',
  )
  await succeed('cert member x=x.test:3379')
  expect(read('x/metastore.yaml').split('\n')).toEqual(
    expect.arrayContaining([
      'initial-cluster: x=https://x.test:3380,y=https://[::1]:2380',
      'initial-cluster-state: new',
      'initial-cluster-token: "0123456789abcdef"',
      'backup-directory: "s3://bucket/p"',
    ]),
  )
  expect(certificate('x/peer.crt').subjectAltName).toBe('DNS:x.test, DNS:all.test, DNS:own.test')
})

test('a plan of a newer format asks for a newer release', async () => {
  await succeed('init a=h')
  writeFileSync(pathOf('admin/cluster.json'), '{ "version": 2 }')
  expect((await run('cert client shop')).err).toContain('needs a release of metastore newer than')
})

const remove = (name: string) => rmSync(pathOf(name), { recursive: true })
const steps = ['start', 'keys', 'finish']

async function rotate(names = steps) {
  for (const step of names) await succeed(`cert rotate ${step}`)
}

/** Checks that no key or CA is left, and that everything else is as it was. */
function expectRotated(before: Record<string, string>) {
  expect(Object.keys(files())).toEqual(Object.keys(before))
  for (const [name, text] of Object.entries(before)) {
    const isKey = name.endsWith('.key') && !name.endsWith('backup.key')
    if (isKey || name.endsWith('.crt')) expect(read(name), name).not.toContain(text)
    else if (name !== 'admin/cluster.json') expect(read(name), name).toBe(text)
    if (name.endsWith('ca.crt')) expect(read(name).match(/BEGIN/g), name).toHaveLength(1)
    if (!isKey) continue
    const path = name.replace('.key', '.crt')
    const [now, old] = [certificate(path), new X509Certificate(before[path])]
    const ca = certificate(name.includes('peer') ? 'a/peer-ca.crt' : 'a/ca.crt')
    expect(now.verify(ca.publicKey) && now.checkPrivateKey(createPrivateKey(read(name)))).toBe(true)
    expect([now.subjectAltName, now.keyUsage]).toEqual([old.subjectAltName, old.keyUsage])
    expect(now.subject === old.subject).toBe(!now.ca)
  }
}

test('a bare renewal reaches every folder, and neither it nor a rotation signs for a stranger', async () => {
  for (const line of ['init a=h', 'cert client shop', 'cert browser ann']) await succeed(line)
  mkdirSync(pathOf('other'))
  const stranger = await Authority.create('company CA')
  const { cert } = await stranger.issue({ commonName: 'root' })
  writeFileSync(pathOf('other/client.crt'), cert)
  for (const name of ['a', 'admin'])
    appendFileSync(pathOf(`${name}/ca.crt`), stranger.identity.cert)
  const { out, err } = await run('cert renew --json')
  expect(JSON.parse(out).map(({ path }) => path)).toEqual(
    ['a/peer.crt', 'a/server.crt', 'shop/client.crt', 'admin/root.crt'].map(pathOf),
  )
  expect(err).toMatch(/skipped .*ann.p12.*\n.*skipped .*other/)
  await rotate(['start', 'keys'])
  expect((await run('cert rotate finish')).err).toContain('still trusts')
  expect(read('other/client.crt')).toBe(cert)
  expect(read('a/ca.crt')).toBe(read('shop/ca.crt') + stranger.identity.cert)
})

test('a rotation rejects steps out of order, and a repeated step changes nothing', async () => {
  for (const line of ['init a=fd00::1 b=i --san *.db.svc', 'cert client shop']) await succeed(line)
  const before = files()
  const expectUnchanged = async (line: string, output: string) => {
    const earlier = files()
    const { out, err } = await run(line)
    expect(out + err).toContain(output)
    expect(files()).toEqual(earlier)
  }
  await expectUnchanged('cert rotate keys', 'no rotation is in progress')
  renameSync(pathOf('b'), pathOf('.b'))
  await expectUnchanged('cert rotate start', 'member b is missing')
  renameSync(pathOf('.b'), pathOf('b'))
  renameSync(pathOf('shop'), pathOf('.shop'))
  remove('a/.gitignore')
  await rotate(['start'])
  await expectUnchanged('cert rotate start', 'ca.crt peer-ca.crt  to fd00::1')
  await expectUnchanged('cert rotate finish', 'run "metastore cert rotate keys"')
  await expectUnchanged('cert member c=j', 'the CAs are being replaced')
  renameSync(pathOf('.shop'), pathOf('shop'))
  await expectUnchanged('cert rotate keys', 'run "metastore cert rotate start"')
  await rotate(['start', 'keys'])
  await expectUnchanged('cert rotate keys', 'to the clients of user shop')
  await expectUnchanged('cert rotate start', 'Step 1 of 3')
  await rotate(['finish'])
  await expectUnchanged('cert rotate finish', 'it has finished')
  expectRotated(before)
  await succeed('cert client ann')
})

test.each([0, 1, 2, 3, 4, 5])(
  'each step finishes after an interruption at write %i',
  async (failing) => {
    for (const line of ['init a=h', 'cert client shop']) await succeed(line)
    const before = files()
    for (const step of steps) {
      let writes = 0
      vi.spyOn(platformFiles, 'rename').mockImplementation(async (from, to) => {
        if (writes++ === failing) throw new Error('interrupted')
        renameSync(from, to)
      })
      expect((await run(`cert rotate ${step}`)).err).toContain('interrupted')
      await rotate([step])
    }
    expectRotated(before)
  },
)

test.each([0, 1, 2])(
  'a rotation rebuilds an admin folder that was lost after %i steps',
  async (count) => {
    await succeed('init a=[fd00::1]:3000 b=i --san db.svc --backup-url s3://bucket/p')
    await succeed('cert member c=j --san own')
    const before = files()
    await rotate(steps.slice(0, count))
    remove('admin')
    await rotate()
    expectRotated(before)
    remove('c')
    await succeed('cert member c=j')
    expect(read('c/metastore.yaml')).toBe(before['c/metastore.yaml'])
    expect(certificate('c/peer.crt').subjectAltName).toBe('DNS:j, DNS:db.svc, DNS:own')
  },
)

test("a damaged member's file or plan is not quoted", async () => {
  await succeed('init a=10.0.0.1')
  const rejects = async (line: string) => {
    const { code, err } = await run(line)
    expect(code, err).not.toBe(0)
    expect(err).not.toContain('hush')
    return err
  }
  const text = read('a/metastore.yaml')
  const withToken = (value: string) =>
    writeFileSync(pathOf('a/metastore.yaml'), text.replace(/(?<=cluster-token: ).*/, value))
  withToken('*hush')
  expect(await rejects('cert member b=10.0.0.2')).toContain('invalid YAML')
  writeFileSync(pathOf('admin/cluster.json'), '{"token": hush}')
  expect(await rejects('cert client shop')).toContain('not valid JSON')
  rmSync(pathOf('admin'), { recursive: true })
  expect(await rejects('cert rotate start')).toContain('invalid YAML')
  withToken('hush hush')
  expect(await rejects('cert rotate start')).toContain(
    'initial-cluster-token is missing or invalid',
  )
})

test('admin is not rebuilt from nothing, or from two clusters', async () => {
  expect((await run('cert rotate start')).err).toContain('neither admin/ nor')
  for (const member of ['a=h', 'b=i']) {
    await succeed(`init ${member}`)
    remove('admin')
  }
  expect((await run('cert rotate start')).err).toContain('not two members of one cluster')
  expect(readdirSync(folder.path)).toEqual(['a', 'b'])
})
