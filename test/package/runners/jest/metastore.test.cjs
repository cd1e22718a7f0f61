require('../scenarios.cjs')(require('metastore-server'), globalThis, jest)
