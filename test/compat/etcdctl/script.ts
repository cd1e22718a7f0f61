import type { Etcdctl } from './etcdctl.js'

/** A group of commands. Each page builds on the state left by the previous one. */
export interface ScriptPage {
  readonly name: string
  run(etcdctl: Etcdctl): Promise<void>
}

/** The session that is run against each fresh server. */
export const script: readonly ScriptPage[] = [
  { name: 'put and get', run: putAndGet },
  { name: 'get with options', run: getWithOptions },
  { name: 'output formats', run: outputFormats },
  { name: 'del', run: deletes },
  { name: 'txn', run: transactions },
  { name: 'watch', run: watches },
  { name: 'compaction', run: compactions },
  { name: 'lease', run: leases },
  { name: 'lock', run: locks },
  { name: 'endpoint', run: endpoints },
  { name: 'user and role', run: usersAndRoles },
  { name: 'auth', run: authentication },
]

async function putAndGet(etcdctl: Etcdctl): Promise<void> {
  await etcdctl.run(['get', 'nothing'])
  await etcdctl.run(['put', 'color/red', 'ff0000'])
  await etcdctl.run(['put', 'color/green', '00ff00'])
  await etcdctl.run(['put', 'color/blue', '0000ff'])
  await etcdctl.run(['put', 'shape', 'round'])
  await etcdctl.run(['put', 'shape', 'square', '--prev-kv'])
  await etcdctl.run(['put', 'shape', '--ignore-value'])
  await etcdctl.run(['put', 'absent', '--ignore-value'])
  await etcdctl.run(['put', 'from-input'], 'typed\nin two lines\n')
  await etcdctl.run(['put', '', 'empty key'])
  await etcdctl.run(['get', 'shape'])
  await etcdctl.run(['get', 'from-input'])
  await etcdctl.run(['get', ''])
}

async function getWithOptions(etcdctl: Etcdctl): Promise<void> {
  await etcdctl.run(['get', '--prefix', 'color/'])
  await etcdctl.run(['get', '--from-key', 'color/green'])
  await etcdctl.run(['get', '--prefix', ''])
  await etcdctl.run(['get', 'color/a', 'color/h'])
  await etcdctl.run(['get', 'shape', '--rev=5'])
  await etcdctl.run(['get', 'shape', '--rev=2'])
  await etcdctl.run(['get', 'shape', '--rev=9999'])
  await etcdctl.run(['get', '--prefix', 'color/', '--limit=2'])
  for (const target of ['KEY', 'VERSION', 'CREATE', 'MODIFY', 'VALUE']) {
    for (const order of ['ASCEND', 'DESCEND']) {
      await etcdctl.run(['get', '--prefix', '', `--sort-by=${target}`, `--order=${order}`])
    }
    await etcdctl.run(['get', '--prefix', 'color/', `--sort-by=${target}`, '--limit=2'])
  }
  await etcdctl.run(['get', '--prefix', 'color/', '--keys-only'])
  await etcdctl.run(['get', '--prefix', 'color/', '--print-value-only'])
  await etcdctl.run(['get', 'shape', '--consistency=s'])
  await etcdctl.run(['get', 'shape', '--hex'])
}

async function outputFormats(etcdctl: Etcdctl): Promise<void> {
  for (const format of ['json', 'fields', 'simple']) {
    await etcdctl.run(['get', '--prefix', 'color/', '-w', format])
    await etcdctl.run(['get', '--prefix', 'color/', '--limit=1', '-w', format])
    await etcdctl.run(['put', 'format', format, '--prev-kv', '-w', format])
    await etcdctl.run(['del', 'format', '--prev-kv', '-w', format])
  }
}

async function deletes(etcdctl: Etcdctl): Promise<void> {
  for (const key of ['a', 'ab', 'b', 'c', 'd']) await etcdctl.run(['put', `del/${key}`, key])
  await etcdctl.run(['del', 'del/nothing'])
  await etcdctl.run(['del', 'del/b', '--prev-kv'])
  await etcdctl.run(['del', 'del/c', 'del/d'])
  await etcdctl.run(['del', '--prefix', 'del/a', '--prev-kv'])
  await etcdctl.run(['del', '--from-key', 'zzz'])
  await etcdctl.run(['get', '--prefix', 'del/'])
  await etcdctl.run(['del', ''])
}

async function transactions(etcdctl: Etcdctl): Promise<void> {
  const both = 'put taken yes\nget taken\n\nput taken no\nget --prefix color/\n\n'
  await etcdctl.run(['txn', '--interactive'], `value("shape") = "square"\n\n${both}`)
  await etcdctl.run(['txn'], `value("shape") = "round"\n\n${both}`)
  await etcdctl.run(['txn'], `mod("absent") = "0"\ncreate("absent") = "0"\n\n${both}`)
  await etcdctl.run(['txn'], `version("shape") > "1"\nmod("shape") < "9999"\n\n${both}`)
  await etcdctl.run(['txn'], '\ndel taken --prev-kv\nget taken\nput other 1 --prev-kv\n\n\n')
  await etcdctl.run(['txn', '-w', 'json'], '\nput json 1\nget json\ndel json\n\n\n')
  await etcdctl.run(['txn', '-w', 'fields'], '\nput fields 1\nget shape\ndel json\n\n\n')
  await etcdctl.run(['txn'], '\nput twice 1\nput twice 2\n\n\n')
  await etcdctl.run(['get', 'twice'])
}

async function watches(etcdctl: Etcdctl): Promise<void> {
  const revision = await revisionOf(etcdctl)
  await etcdctl.run(['put', 'watch/a', 'first'])
  await etcdctl.run(['put', 'watch/b', 'second'])
  await etcdctl.run(['del', 'watch/a'])
  await etcdctl.run(['txn'], '\nput watch/a third\nput watch/c fourth\n\n\n')
  await etcdctl.run(['put', 'watch/a', 'the end'])
  const from = `--rev=${revision + 1}`
  await etcdctl.runUntil(['watch', from, 'watch/a'], 'the end\n')
  await etcdctl.runUntil(['watch', from, '--prefix', 'watch/'], 'the end\n')
  await etcdctl.runUntil(['watch', from, '--prefix', 'watch/', '--prev-kv'], 'the end\n')
  await etcdctl.runUntil(['watch', from, 'watch/a', 'watch/c'], 'the end\n')
  const lastFields = '"Value" : "the end"\n"Lease" : 0\n'
  await etcdctl.runUntil(['watch', from, '--prefix', 'watch/', '-w', 'fields'], lastFields)
  const print = ['--', 'printenv', 'ETCD_WATCH_VALUE']
  await etcdctl.runUntil(['watch', from, 'watch/a', ...print], '"the end"\n')
}

async function compactions(etcdctl: Etcdctl): Promise<void> {
  const revision = await revisionOf(etcdctl)
  await etcdctl.run(['compaction', String(revision - 2)])
  await etcdctl.run(['compaction', String(revision - 2)])
  await etcdctl.run(['compaction', '--physical', String(revision - 1)])
  await etcdctl.run(['compaction', '9999'])
  await etcdctl.run(['defrag'])
  await etcdctl.run(['get', 'shape', '--rev=2'])
  await etcdctl.run(['get', 'shape', `--rev=${revision - 1}`])
  await etcdctl.run(['watch', 'shape', '--rev=2'])
}

async function leases(etcdctl: Etcdctl): Promise<void> {
  const granted = await etcdctl.run(['lease', 'grant', '1000'])
  const id = /lease ([0-9a-f]+) granted/.exec(granted)?.[1] ?? 'none'
  await etcdctl.run(['put', 'leased/a', '1', `--lease=${id}`])
  await etcdctl.run(['put', 'leased/b', '2', `--lease=${id}`])
  await etcdctl.run(['put', 'leased/b', '3', '--ignore-lease'])
  await etcdctl.run(['get', '--prefix', 'leased/', '-w', 'json'])
  await etcdctl.run(['lease', 'timetolive', id])
  await etcdctl.run(['lease', 'timetolive', id, '-w', 'json'])
  await etcdctl.run(['lease', 'list'])
  await etcdctl.run(['lease', 'list', '-w', 'json'])
  await etcdctl.run(['lease', 'keep-alive', '--once', id])
  await etcdctl.run(['lease', 'keep-alive', '--once', id, '-w', 'json'])
  await etcdctl.run(['lease', 'revoke', id])
  await etcdctl.run(['get', '--prefix', 'leased/'])
  await etcdctl.run(['lease', 'timetolive', id])
  await etcdctl.run(['lease', 'keep-alive', '--once', id])
  await etcdctl.run(['lease', 'revoke', id])
  await etcdctl.run(['lease', 'list'])
  await etcdctl.run(['put', 'leased/c', '4', '--lease=7b'])
  await etcdctl.run(['lease', 'grant', '1000', '-w', 'json'])
  await etcdctl.run(['lease', 'grant', '9000000001'])
}

async function locks(etcdctl: Etcdctl): Promise<void> {
  await etcdctl.run(['lock', 'mutex', 'printenv', 'ETCD_LOCK_KEY'])
  await etcdctl.run(['get', '--prefix', 'mutex', '--keys-only'])
}

async function endpoints(etcdctl: Etcdctl): Promise<void> {
  await etcdctl.run(['endpoint', 'health'])
  await etcdctl.run(['endpoint', 'status', '-w', 'json'])
  await etcdctl.run(['endpoint', 'status', '-w', 'table'])
  await etcdctl.run(['endpoint', 'status', '-w', 'fields'])
  await etcdctl.run(['endpoint', 'status'])
  await etcdctl.run(['alarm', 'list'])
  await etcdctl.run(['alarm', 'disarm'])
}

async function usersAndRoles(etcdctl: Etcdctl): Promise<void> {
  for (const command of [
    'user add root:secret',
    'user add ann:hers',
    'user add ann:again',
    'user add guest --no-password',
    'user list',
    'role add app',
    'role add app',
    'role add other',
    'role list',
    'role grant-permission app readwrite app/ --prefix',
    'role grant-permission app read shape',
    'role grant-permission app write log/1 log/5',
    'role grant-permission app read z --from-key',
    'role grant-permission none read z',
    'role get app',
    'role get app -w json',
    'role get none',
    'role revoke-permission app z --from-key',
    'role revoke-permission app z --from-key',
    'user grant-role ann app',
    'user grant-role ann none',
    'user grant-role guest other',
    'user get ann',
    'user get ann --detail',
    'user get none',
    'role delete other',
    'user get guest',
    'user revoke-role guest other',
    'user delete guest',
    'user delete guest',
    'user list -w json',
  ]) {
    await etcdctl.run(command.split(' '))
  }
  await etcdctl.run(['user', 'passwd', 'ann', '--interactive=false'], 'new\n')
}

async function authentication(etcdctl: Etcdctl): Promise<void> {
  for (const command of [
    'auth enable',
    'get shape',
    'get shape --user ann:hers',
    'get shape --user none:hers',
    'get shape --user ann:new',
    'put shape flat --user ann:new',
    'put app/port 8080 --user ann:new',
    'get app/ --prefix --user ann:new',
    'get a --prefix --user ann:new',
    'del log/1 log/5 --user ann:new',
    'get log/1 --user ann:new',
    'lock app/lock printenv ETCD_LOCK_KEY --user ann:new',
    'lock mutex printenv ETCD_LOCK_KEY --user ann:new',
    'lease grant 100 --user ann:new',
    'alarm list --user ann:new',
    'user get ann --user ann:new',
    'user get root --user ann:new',
    'user list --user ann:new',
    'role get app --user ann:new',
    'user revoke-role ann app --user root:secret',
    'get shape --user ann:new',
    'user delete root --user root:secret',
    'auth disable --user ann:new',
    'auth disable --user root:secret',
    'get shape',
  ]) {
    await etcdctl.run(command.split(' '))
  }
}

async function revisionOf(etcdctl: Etcdctl): Promise<number> {
  const answer = await etcdctl.run(['get', 'shape', '-w', 'json'])
  return Number(/"revision":(\d+)/.exec(answer)?.[1])
}
