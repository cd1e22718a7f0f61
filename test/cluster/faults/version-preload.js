// Preloaded into a member: replaces the compiled-in version, so that it acts as another release.
import Module from 'node:module'

const declaration = /\b(metastoreVersion = )"[^"]+"/
const version = JSON.stringify(process.env.METASTORE_TEST_VERSION)
const compile = Module.prototype._compile

Module.prototype._compile = function (code, ...rest) {
  return compile.call(this, code.replace(declaration, `$1${version}`), ...rest)
}
