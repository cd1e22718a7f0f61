// Export files, import files and import plans. The command line and the web UI share this module,
// so it uses nothing from Node.

export {
  type Comparison,
  changeOfDifference,
  comparePrefixes,
  type Difference,
} from './comparison.js'
export { CopyError } from './copy-error.js'
export { type CopyChange, type CopyPlan, type CopyRequest, planCopy } from './copy-plan.js'
export type { PairRequest } from './copy-reading.js'
export { type PreparedCopy, prepareCopy } from './copy-writing.js'
export {
  type ConfigFormat,
  configFormats,
  isConfigFormat,
  writeConfigFile,
} from './export/config-file.js'
export { type ExportFormat, ExportWriter, fitsImport } from './export-file.js'
export { type FileEntry, ImportError, importLimits } from './file-entry.js'
export { formatOfName } from './format-detection.js'
export { type ImportFile, readImportFile } from './import-file.js'
export { formatNames, type ImportFormat, isImportFormat, readDocument } from './import-formats.js'
export {
  type Change,
  concernsImport,
  defaultTransactionLimits,
  type ImportPlan,
  planImport,
  plannedKeys,
  planRewrite,
  pruningPrefix,
  type TransactionLimits,
} from './import-plan.js'
export { firstKeysOf, readAtomicity, readCurrent } from './import-reading.js'
export { importWarnings } from './import-warnings.js'
export {
  type ApplyOptions,
  applyPlan,
  prepareAtomicWrite,
  WriteConflict,
} from './import-writing.js'
export { RulesLeftError } from './move-rules.js'
export { withSchemaTypes } from './schema-types.js'
export { type ByteString, isExported, isTransferred, type StoredEntry } from './stored-entry.js'
export { readTopics } from './topic-reading.js'
export type {
  FailureKind,
  Guard,
  KeyRead,
  StoredPage,
  StoredRule,
  TransferStore,
} from './transfer-store.js'
export {
  defaultUndoReason,
  isDefaultUndoReason,
  planUndo,
  type RevisedKey,
  type RevisionContents,
  UndoError,
  type UndoPlan,
} from './undo-plan.js'
export { fromText, toText } from './utf8.js'
