// Maps keys to nested objects and to environment variables. The client imports this module, so it
// loads no parser.

export { describeProblems, type KeyProblem } from './key-problems.js'
export {
  isFolderMarker,
  type KeyTree,
  maxKeyDepth,
  nestKeys,
  setField,
  toObject,
} from './key-tree.js'
export { parseSetting } from './setting-value.js'
export { untypedText, variableNames } from './variables.js'
