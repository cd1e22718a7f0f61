// The tests share a guest, and each continues from the one before.
import { beforeAll, expect, inject, test } from 'vitest'
import { Guest } from './guest.js'
import { block, confirmed, withoutLines } from './manual.js'

let guest: Guest

beforeAll(async () => {
  guest = await Guest.boot(inject('guestDisks'))
  return () => guest.stop()
})

const inBundle = (script: string) => guest.run(`cd /input/bundle\n${script}`)
const get = (port: number) =>
  guest.run(`etcdctl --endpoints 127.0.0.1:${port} get key --print-value-only`)
const buildAndRun = () => block('guides/install', /docker build -f deploy\/Dockerfile -t/)

test('the Dockerfile builds from the release bundle, on stand-in base images', async () => {
  await inBundle(`
    systemctl start docker
    debian=$(grep -oP '^FROM \\Kdebian:\\S+' deploy/Dockerfile)
    node=$(grep -oP '^FROM \\Knode:\\S+' deploy/Dockerfile)
    docker import /srv/base-image.tar "$debian"
    docker run --name base --volume /input:/input "$debian" tar -xf /input/node-layer.tar
    docker commit base "$node"`)
  await inBundle(withoutLines(await buildAndRun(), /^docker run/))
  expect(await guest.run('docker run --rm --entrypoint id metastore -u')).toBe('1000')
})

test('a container becomes healthy, exits cleanly, and leaves its data to the next', async () => {
  const command = withoutLines(await buildAndRun(), /^docker build/)
  const start = () => guest.run(command.replace('docker run', 'docker run --detach'))
  const first = await start()
  await guest.run(`
    eventually sh -c 'docker ps --quiet --filter health=healthy | grep .'
    etcdctl put key single
    docker stop ${first}`)
  expect(await guest.run(`docker wait ${first}`)).toBe('0')

  const second = await start()
  await guest.run('eventually etcdctl endpoint health')
  expect(await get(2379)).toBe('single')
  await guest.run(`docker stop ${second}`)
})

test('the Compose file starts a cluster', async () => {
  await inBundle(await block('operations/deploy', /^docker compose .* up /))
  await guest.run('etcdctl put key replicated')
  for (const port of [2379, 22379, 32379]) expect(await get(port)).toBe('replicated')
})

test('a Compose member rejoins after its volume is discarded', async () => {
  const members = async () => (await guest.run('etcdctl member list')).split('\n')
  const before = await members()
  await inBundle(await block('operations/cluster', /docker volume rm/))
  expect(await get(2379)).toBe('replicated')
  const after = await members()
  expect(after).toHaveLength(3)
  expect(after.filter((row) => !before.includes(row))).toEqual([
    expect.stringContaining('started, metastore-1,'),
  ])
})

test('a Compose cluster recovers from the loss of its quorum', async () => {
  await inBundle(`
    docker compose -f deploy/compose.yaml rm --stop --force metastore-2 metastore-3
    docker volume rm metastore_data-2 metastore_data-3`)
  const steps = confirmed(await block('operations/recover', /docker compose/))
  for (const number of [1, 2, 3])
    await inBundle(steps.replaceAll('metastore-1', `metastore-${number}`))
  for (const port of [2379, 22379, 32379]) expect(await get(port)).toBe('replicated')
})
