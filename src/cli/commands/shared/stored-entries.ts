export * from '../../../client/stored-entries.js'
