// Maps keys to nested objects and to environment variables. The client imports this module, so it
// loads no parser.

export {
  depthProblem,
  type FlatOptions,
  flatSettings,
  isJson,
  isStructure,
  type NameStyle,
  nameStyles,
  splitsValues,
  untypedText,
} from './flat-settings.js'
export { describeProblems, type KeyProblem } from './key-problems.js'
export {
  isFolderMarker,
  type KeyNode,
  type KeyTree,
  maxKeyDepth,
  nestKeys,
  setField,
  toObject,
} from './key-tree.js'
export { type Layer, mergeFlat, mergeNested } from './layered-entries.js'
export { belongsTo, layerSettings } from './layers.js'
export { propertyName } from './property-name.js'
export { ExpansionError } from './reference-problems.js'
export { escapeDollars, partsOf, withFieldNamesOf } from './reference-syntax.js'
export { type ExpandOptions, expandReferences, mayHaveSyntax } from './references.js'
export {
  decodeValue,
  encodeString,
  encodeUntyped,
  looksLikeHash,
  parseSetting,
  valueTypes,
} from './setting-value.js'
export {
  caseWarnings,
  hasDeliberateCase,
  keepsSpelling,
  settingId,
  type Variable,
  variableNames,
  variablesOf,
} from './variables.js'
