import { type Release, thisRelease } from '../../src/mvcc/index.js'

/** As if transactions had come with 0.9.0: to programs before it, they are entries that they do not know. */
const introducedIn = { ...thisRelease.introducedIn, txn: '0.9.0' }

export const oldRelease: Release = { version: '0.8.3', apiVersion: '3.7.1', introducedIn }
export const newRelease: Release = { version: '0.9.0', apiVersion: '3.8.2', introducedIn }
