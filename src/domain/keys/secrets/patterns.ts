// Finds secrets within a line: in URLs, connection strings, command lines and HTTP headers.

import { matchesOf } from './matches.js'
import { namesSecret } from './names.js'
import type { Span } from './span.js'

const parameterNames = /(?<=[?&;,"' \t=>(])([\w.-]{1,200})=(?!=)/g
/** The next argument follows a space, a comma or a YAML list's dash, and is no long flag or shell operator. */
const flagNames =
  /(?<![^\s"'[,=])--?([a-z][\w.-]{0,200})(["']?,\s*|["']?\r?\n[ \t]*- +|[ \t]+(?:\\\r?\n[ \t]*)?)(?!["']?-(?:[-\s"',\]]|$)|[\s|&<>\\])/gi
const plainFlags = /^(?:no|ask|prompt|show|mask)-|[-_.](?:file|path|dir|stdin|env|name)$/i
/** Only these surely take a value. Any other may be a switch, as in `--use-token -v`. */
const valueFlags =
  /^--(?!(?:use|with|require|generate|rotate|reset)-)[\w.-]*(?:pass(?:word|wd|phrase)?|secret|token|key)(?![\w.-])/i
const quotedArgument = String.raw`"(?:[^"\\\r\n]|\\.){0,4000}"|'[^'\r\n]{0,4000}'`
const argumentValues = {
  word: new RegExp(String.raw`${quotedArgument}|[^ \t\r\n]{1,4000}`, 'y'),
  inJson: /'[^'"\r\n]{0,4000}'|[^ \t\r\n"]{1,4000}/y,
  item: new RegExp(String.raw`${quotedArgument}|[^,\]\r\n]{1,4000}`, 'y'),
  line: /.+/y,
}
const referenceDefaults = /\$\{(?:([\w.-]{1,200}):|([\w.]{1,200}))-/g
const privateKeys = /-----BEGIN [A-Z\d ]{0,40}PRIVATE KEY.*?(?:-----END [A-Z\d ]{0,60}-----|$)/dgs
const urlPasswords = /:\/\/[^ \t\r\n/:"]*:([^ \t\r\n/"]+)@/dg
/** With these schemes, a user without a real password is a token. */
const urlTokens = /(?:https?|wss?|nats|rediss?):\/\/([^ \t\r\n/:"?#,]+)(?::|:x-oauth-basic)?@/dgi
/** What follows a host such as `hooks.slack.com`, a path such as `/api/webhooks/`, or a bot's ID. */
const webhookPaths =
  /https?:\/\/(?:[\w.:/-]{0,200}?\b(?:web)?hooks?(?:\.[\w.:-]{1,200})?\/|api\.telegram\.org\/bot\d+:)([\w.~%@/?&=+-]+)/dgi
/** Go's MySQL driver: `user:password@tcp(host)/db`, or `user:password@/db`. */
const dsnPasswords =
  /(?:^|[\s"'=])[\w.-]{1,200}:(?!\/\/)([^\s"]{1,200})@(?:(?:tcp[46]?|unix)\(|\/)/dg
/** Oracle's JDBC driver: `jdbc:oracle:thin:user/password@host`. */
const oraclePasswords = /jdbc:oracle:\w{1,10}:[\w$#]{1,200}\/(\S{1,200})@/dg
/** A password with a slash. Digits before the slash are a port, as in `https://host:8443/@ada`. */
const slashedPasswords =
  /:\/\/[^ \t\r\n/:"[]*:(?!(?:\d{1,5}|\$\{?\w{1,200}\}?)[/,;?#]|(?<=\/[A-Z]:)[/\\])((?:(?!:\/\/)[^ \t\r\n"@]){1,1000})@/dg
/** Digits start a password after all, if they are no usual port, the name is no domain and a host follows. */
const numberedPasswords =
  /:\/\/(?!localhost:)[\w-]{1,200}:(?!(?:2[12]|80|443|[3-7]0\d\d|[89]\d{3})\/)(\d\d?\/[^ \t\r\n"@?#,]{1,200}|\d{3,5}\/[^ \t\r\n"@?#,/]{1,200})(?<!\/)@(?!latest\b|sha\d+:|v\d)(?:[a-z[]|\d{1,3}(?:\.\d{1,3}){3})/dgi
/** A database's path has no "@", so the password extends to the last one before any parameter. */
const databasePasswords =
  /(?:postgres(?:ql)?|mysql|mariadb|mongodb|rediss?|amqps?)(?:\+\w{1,20})?:\/\/[^ \t\r\n/:"[]*:((?:(?!:\/\/|[?;&]\w{1,40}=)[^ \t\r\n"]){1,1000})@/dgi
const headers =
  /\b(?:authorization|(?<=["'-])cookie|(?:x-[\w-]{0,40}|private-|api-)(?:token|secret|(?<=api-?|auth-|access-)key)):[ \t]*([^ \t"'\r\n][^"'\r\n]*)/dgi
/** Without a digit, it is more likely prose. */
const bearerTokens = /\bBearer (?=[\w.~+/-]{0,200}\d)([\w.~+/=-]{6,})/dg
const webTokens = /(?<![\w-])(eyJ[\w-]+\.eyJ[\w-]+\.[\w-]+)/dg
/** Short flags, which mean a password only to these programs. */
const programPasswords =
  /\b(?:(?:curl|etcdctl|metastore)\b.{0,300}? (?:-u|--user)[ =]["']?[^\s:"]{1,200}:|(?:mysql(?:dump|admin)?|mariadb)(?= ).{0,300}? -p(?!\d+:\d)|redis-cli\b.{0,300}? -a |sshpass -p ?)('[^'\r\n]{1,200}'|(?<![:p])"[^"\r\n]{1,200}"|[^ \t\r\n"']+)/dg
/** redis.conf and .properties can separate a name from its value with a space. */
const spacedPasswords =
  /^[ \t]*(?:requirepass|masterauth|[\w.-]{1,200}\.password)[ \t]+([^\s=:].*)/dgm
const netrcGap = String.raw`[ \t\r\n]+(?:#[^\n]{0,200}\n[ \t\r\n]*){0,9}`
const netrcValue = String.raw`[ \t\r\n]+[^ \t\r\n]{1,255}`
const netrcField = `${netrcGap}(?:login|account|port)${netrcValue}`
/** Prose has these words too, so an entry needs a login or starts a line, and no other word follows. */
const netrcPasswords = new RegExp(
  [
    String.raw`(?:\bmachine${netrcValue}${netrcField}|(?:^|["'])[ \t]*(?:machine${netrcValue}|default(?=(?:${netrcGap}password${netrcValue})?${netrcField})))`,
    String.raw`(?:${netrcField}){0,3}${netrcGap}password[ \t]+("(?:[^"\\\r\n]|\\.){1,1000}"|[^ \t\r\n"]+)`,
    String.raw`(?="|[ \t]*$|[ \t]+(?:[#>|&;]|(?:login|account|port|machine|default|macdef)\b))`,
  ].join(''),
  'dgm',
)
const secretPatterns = [
  slashedPasswords,
  numberedPasswords,
  netrcPasswords,
  databasePasswords,
  headers,
  bearerTokens,
  webTokens,
  programPasswords,
  spacedPasswords,
  privateKeys,
  urlPasswords,
  urlTokens,
  webhookPaths,
  dsnPasswords,
  oraclePasswords,
]

/** Matches a value in quotes or ODBC's braces, or else one without any of the characters in `ends`. */
function parameterValue(doubleQuoted: string, ends: string): RegExp {
  const singleQuoted = `'(?:[^'"\\r\\n]|''){0,4000}'`
  const bare = String.raw`(?:[^${ends}\r\n;"\\]+|\\.){1,1000}`
  const braced = String.raw`\{(?:[^}"\r\n]|\}\}){0,4000}(?:${bare})?`
  return new RegExp([doubleQuoted, singleQuoted, braced, bare].join('|'), 'y')
}

const parameterValuesWith = (doubleQuoted: string) => ({
  afterSemicolon: parameterValue(doubleQuoted, ''),
  other: parameterValue(doubleQuoted, ' \t&'),
})

const parameterValues = {
  inText: parameterValuesWith(String.raw`"(?:[^"\\\r\n]|\\.|""){0,4000}"?`),
  // A double quote ends the string that holds the parameter.
  inJson: parameterValuesWith('(?!)'),
}

/** Finds `password=x` within a line, as in a URL's query or a connection string. */
function* parameterSecrets(text: string, isJson: boolean): Generator<Span> {
  const values = isJson ? parameterValues.inJson : parameterValues.inText
  let end = 0
  for (const { 0: head, 1: name = '', index } of matchesOf(text, parameterNames)) {
    const start = index + head.length
    if (index < end || !namesSecret(name, text, start)) continue
    // Between semicolons, a value can contain spaces and "&".
    const value = text[index - 1] === ';' ? values.afterSemicolon : values.other
    value.lastIndex = start
    if (!value.test(text)) continue
    end = value.lastIndex
    yield { start, end, name }
  }
}

/** Finds the default of a reference to a secret, as in `${DB_PASSWORD:-x}`. */
function* defaultSecrets(text: string): Generator<Span> {
  let end = 0
  for (const { 0: head, 1: dashed, 2: plain, index } of matchesOf(text, referenceDefaults)) {
    const name = dashed ?? plain ?? ''
    const start = index + head.length
    if (index < end || !namesSecret(name, text, start)) continue
    let depth = 0
    for (end = start; end < text.length && (text[end] !== '}' || depth > 0); end++) {
      if (text[end] === '{') depth++
      else if (text[end] === '}') depth--
    }
    if (end > start) yield { start, end, name }
  }
}

/** Whether the argument at `start` is the next flag, as in `--password -h db`, and no value with a dash. */
function isNextFlag(text: string, start: number, head: string, separator: string): boolean {
  const [dashed, letter] = /^["']?-([a-z]?)/i.exec(text.slice(start, start + 3)) ?? []
  if (dashed === undefined) return false
  if (!valueFlags.test(head)) return true
  const end = start + dashed.length
  const operand = text.slice(end + separator.length, end + separator.length + 2)
  return letter !== '' && text.startsWith(separator, end) && /^["']?[\w./$]/.test(operand)
}

/** Finds the argument after a flag such as `--password`, in a command line or an array. */
function* argumentSecrets(text: string, isJson: boolean): Generator<Span> {
  let end = 0
  for (const { 0: head, 1: name = '', 2: separator = '', index } of matchesOf(text, flagNames)) {
    const start = index + head.length
    if (index < end || plainFlags.test(name) || !namesSecret(name, text, start)) continue
    if (isNextFlag(text, start, head, separator)) continue
    const isItem = separator.includes(',')
    let value = isJson ? argumentValues.inJson : argumentValues.word
    if (isItem) value = argumentValues.item
    else if (separator.includes('- ')) value = argumentValues.line
    value.lastIndex = start
    if (!value.test(text)) continue
    end = value.lastIndex
    yield { start, end, name, isJson: isItem && text[start] === '"' }
  }
}

/** Whether a text has none of the separators, quotes and brackets that every scanner but that for web tokens needs. */
export function isBareWord(text: string): boolean {
  return !/[^\w./+-]|eyJ/.test(text)
}

export function* patternSecrets(text: string, isJson: boolean): Generator<Span> {
  yield* parameterSecrets(text, isJson)
  yield* argumentSecrets(text, isJson)
  yield* defaultSecrets(text)
  for (const pattern of secretPatterns) {
    for (const { indices } of matchesOf(text, pattern)) {
      const [start, end] = indices?.at(-1) ?? [0, 0]
      yield { start, end, name: '' }
    }
  }
}
