import * as library from 'metastore-server'
import * as vitest from 'vitest'
import declareTests from '../scenarios.cjs'

declareTests(library, vitest, vitest.vi)
