// The tests share a guest. Within a group, each continues from the one before.
import { beforeAll, describe, expect, inject, test } from 'vitest'
import { Guest } from './guest.js'
import { block, confirmed, withoutLines } from './manual.js'

let guest: Guest

beforeAll(async () => {
  guest = await Guest.boot(inject('guestDisks'))
  return () => guest.stop()
})

const follow = async (page: string, pattern: RegExp) => guest.run(await block(page, pattern))
const property = (name: string) => guest.run(`systemctl show metastore --value -p ${name}`)

// etcdctl starts much faster than Node under emulation.
const get = 'etcdctl get key --print-value-only'

/** Removes what an earlier group has set up, and installs an unpacked bundle. */
const startOver = (bundle = 'bundle') =>
  guest.run(`
    systemctl disable --now --no-reload metastore || true
    umount /dev/vdb || true
    userdel metastore || true
    sed -i /vdb/d /etc/fstab
    rm -rf /var/{lib,cache,log}/{,private/}metastore /etc/default/metastore /etc/systemd/system/metastore.service /mnt/backups /root/*
    ln -sfn /input/${bundle} /opt/metastore
    ln -sf /opt/metastore/bin/metastore /usr/local/bin/`)

const mountNewDisk = (path: string) =>
  guest.run(`
    mkfs.ext4 -qF /dev/vdb
    echo '/dev/vdb ${path} ext4 defaults' >>/etc/fstab
    systemctl daemon-reload
    mount --mkdir ${path}`)

describe("a member's folder on a dedicated disk", () => {
  const asAdmin = (script: string) => guest.run(`. admin/env\n${script}`)
  const whenReady = (script: string) =>
    asAdmin(`eventually systemctl is-active metastore\n${script}`)
  const addAddress = () => guest.run('ip address replace 10.0.0.1/32 dev lo')

  test("starts with the production page's commands", async () => {
    await startOver()
    const install = withoutLines(await block('guides/install', /sha256sum/), /^metastore/)
    await guest.run(`rm /opt/metastore /usr/local/bin/metastore; cd /input\n${install}`)
    await follow('guides/install', /systemd-sysusers/)
    await mountNewDisk('/var/lib/metastore')
    await addAddress()

    // The guest is both the reader's machine and the only server, and has a directory for a bucket.
    const commands = (await block('operations/production', /init a=10/))
      .replace(/ [bc]=\S+/g, '')
      .replace(/s3:\S+/, '/mnt/backups')
      .replaceAll('ssh root@10.0.0.1 ', '')
    await guest.run('install -d -o metastore -g metastore /mnt/backups')
    await guest.run(withoutLines(commands, /ssh /))
    await whenReady('etcdctl put key first; sudo metastore healthcheck')
    expect(await guest.run('findmnt -no SOURCE -T /var/lib/metastore/data')).toBe('/dev/vdb')
    expect(await guest.run(`ps -o user:20= ${await property('MainPID')}`)).toBe('metastore')
  })

  test('comes back after a reboot', async () => {
    await guest.reboot()
    await addAddress()
    expect(await whenReady(get)).toBe('first')
  })

  const loseData = () => guest.run('systemctl stop metastore; rm -r /var/lib/metastore/data')

  test("recovers from its archive with the manual's commands", async () => {
    await asAdmin(`eventually sh -c 'metastore export key --from /mnt/backups | grep first'`)
    await loseData()
    await guest.run(confirmed(await block('operations/recover', /systemctl stop/)))
    expect(await whenReady(get)).toBe('first')
    expect(await guest.run('find /mnt/backups ! -user metastore')).toBe('')
    await asAdmin('eventually metastore status --check')
  })

  test('can use its data and its archive after a restore as root', async () => {
    await loseData()
    await guest.run(
      'sudo metastore recover --config-file /var/lib/metastore/metastore.yaml --from /mnt/backups --yes',
    )
    expect(await guest.run('find /var/lib/metastore /mnt/backups ! -user metastore')).toBe('')
    await guest.run('systemctl start metastore')
    expect(await asAdmin(get)).toBe('first')
    await asAdmin('eventually metastore status --check')
  })
})

test("a single member starts on a dedicated disk with the deploy page's commands", async () => {
  await startOver()
  await follow('guides/install', /systemd-sysusers/)
  await mountNewDisk('/var/lib/metastore')
  await guest.run('echo ETCD_AUDIT_LOG=/var/log/metastore/audit.log >/etc/default/metastore')
  await follow('operations/deploy', /systemctl enable/)
  await guest.run('etcdctl put key value; ls /var/lib/metastore/{initial-retention,lost+found}')
  await guest.run('systemctl stop metastore')
  expect(await property('Result')).toBe('success')
  expect(await guest.run('cat /var/log/metastore/audit.log')).toContain('KV.Put')
})

const oldUnit = '/opt/metastore/deploy/metastore.service'
const switchUnit = () => follow('operations/upgrade', /systemctl reenable/)
const upgrade = () =>
  guest.run(`
    systemctl stop metastore
    ln -sfn /input/bundle /opt/metastore
    systemctl daemon-reload
    systemctl start metastore`)

describe("a link to 0.5.0's unit", () => {
  test('keeps its data when it is replaced by the current unit', async () => {
    await startOver('old-bundle')
    await guest.run(`systemctl enable --now ${oldUnit}; etcdctl put key linked`)
    await guest.run('ln -sfn /input/bundle /opt/metastore')
    await switchUnit()
    expect(await property('DynamicUser')).toBe('no')
    expect(await property('UnitFileState')).toBe('enabled')
    expect(await guest.run(get)).toBe('linked')
  })

  test('can then open a private file that root adds', async () => {
    await guest.run(`
      install -m 600 /dev/null /var/lib/metastore/member.log
      echo ETCD_LOG_OUTPUTS=/var/lib/metastore/member.log >/etc/default/metastore
      systemctl restart metastore
      eventually grep 'ready to serve' /var/lib/metastore/member.log`)
    expect(await guest.run(get)).toBe('linked')
  })
})

describe("a copy of 0.5.0's unit", () => {
  test('keeps its data when the bundle is upgraded', async () => {
    await startOver('old-bundle')
    await guest.run(`
      cp ${oldUnit} /etc/systemd/system/
      systemctl enable --now metastore
      etcdctl put key copied`)
    await upgrade()
    expect(await guest.run(get)).toBe('copied')
  })

  test('with a disk at its old path, the current unit starts only once that is moved', async () => {
    await guest.run('systemctl stop metastore; mv /var/lib/private/metastore saved')
    await mountNewDisk('/var/lib/private/metastore')
    await guest.run('cp -a saved/. /var/lib/private/metastore')
    await expect(switchUnit()).rejects.toThrow('Assertion failed')
    await guest.run(`
      umount /dev/vdb
      rm /var/lib/metastore
      sed -i s,/private,, /etc/fstab
      systemctl daemon-reload
      mount --mkdir /var/lib/metastore
      systemctl start metastore`)
    expect(await guest.run(get)).toBe('copied')
  })
})

describe("Debian's etcd package", () => {
  const mainPid = () => guest.run('systemctl show etcd --value -p MainPID')
  const program = async () => guest.run(`ps -o args= ${await mainPid()}`)

  test("is migrated with the manual's drop-in", async () => {
    await startOver()
    await guest.run('systemctl enable --now etcd; etcdctl put key etcd; systemctl stop etcd')
    const dropIn = await block('operations/migrate-from-etcd', /^\[Service\]/)
    await guest.run(`systemctl edit --stdin etcd <<'END'\n${dropIn}END\nsystemctl start etcd`)
    expect(await program()).toContain('--migrate-from-etcd')
    expect(await guest.run(get)).toBe('etcd')
  })

  test('restarts metastore when it is reinstalled', async () => {
    const before = await mainPid()
    await guest.run('etcdctl put key migrated; dpkg --install /srv/etcd-server_*.deb')
    expect(await mainPid()).not.toBe(before)
    expect(await program()).toContain('--migrate-from-etcd')
    expect(await guest.run(get)).toBe('migrated')
  })

  test('does not serve its old data if the drop-in is lost', async () => {
    await guest.run('systemctl revert etcd')
    await expect(guest.run('systemctl restart etcd')).rejects.toThrow('etcd.service failed')
    await guest.run("eventually journalctl -u etcd --grep 'both member and proxy directories'")
  })
})
