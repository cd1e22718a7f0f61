import { type Release, thisRelease } from '../../src/store/mvcc/index.js'

/**
 * Pretends that 9.0.0 introduced transactions, so that earlier releases do not understand those
 * entries.
 */
const introducedIn = { ...thisRelease.introducedIn, txn: '9.0.0' }

export const oldRelease: Release = { version: '8.0.3', apiVersion: '3.7.1', introducedIn }
export const newRelease: Release = { version: '9.0.0', apiVersion: '3.8.2', introducedIn }
