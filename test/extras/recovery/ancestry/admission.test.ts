import { expect, test } from 'vitest'
import {
  departedMachines,
  findDeparted,
  findDepartedOwner,
} from '../../../../src/extras/recovery/ancestry/admission.js'

const machine = (name: string, host = name) => ({ name, peerUrls: [`https://${host}:2380`] })
const expected = [machine('a'), machine('b'), machine('e', 'd')]
// b has moved, and e has been given the address of d.
const removed = [machine('c'), machine('d'), machine('b', 'old')]

const certificateOf = (name: string, hosts: string[] = [], isShared = false) => ({
  name,
  isValidAt: (url: string) => hosts.includes(new URL(url).hostname),
  isShared: () => isShared,
})

test.each([
  ["a removed member's host", certificateOf('peer', ['c']), 'c'],
  ["a member's host too", certificateOf('peer', ['a', 'c']), undefined],
  ["a member's name", certificateOf('b', ['c']), undefined],
  ['a host that a member has been given', certificateOf('d', ['d']), undefined],
  ["the hosts of the member's own", certificateOf('c', ['c'], true), undefined],
  ['no host', certificateOf('c'), undefined],
  ['a new host', certificateOf('x', ['x']), undefined],
])("whether a certificate with %s is a removed member's", (_, certificate, found) => {
  const departed = departedMachines(removed, expected)
  expect(findDepartedOwner(departed, expected, certificate)?.name).toBe(found)
})

test("a removed member's certificate replaces nobody, whatever its common name", () => {
  const applicant = { ...machine('b'), replaces: 'b', certificate: certificateOf('peer', ['c']) }
  expect(findDeparted([machine('c')], expected, applicant)?.name).toBe('c')
})

test.each([
  ['its own name', machine('c', 'new'), undefined, 'c'],
  ['its own certificate', machine('b', 'new'), 'c', 'c'],
  ['its own address', machine('b', 'c'), undefined, 'c'],
  ['its own address and a shared certificate', machine('b', 'c'), 'metastore', 'c'],
  ["a removed member's address and the right certificate", machine('b', 'c'), 'b', undefined],
  ['an address that a member has been given', machine('e', 'd'), undefined, undefined],
  ["the member's earlier address", machine('b', 'old'), undefined, undefined],
  ['an address that was never used', machine('b', 'unused'), undefined, undefined],
  ['a new name and address', machine('x'), 'x', undefined],
])('whether a replacement with %s is a removed machine', (_, given, certificateName, found) => {
  const applicant = {
    ...given,
    replaces: 'b',
    certificate: certificateName && certificateOf(certificateName),
  }
  expect(findDeparted(departedMachines(removed, expected), expected, applicant)?.name).toBe(found)
})
