import type { MessageCodec } from './message-codec.js'

/** A field's type, for generic message validation. */
export type Field = FieldValue & {
  readonly isList?: true
  /** A message has at most one of the fields with the same `oneof`. */
  readonly oneof?: string
}

export type FieldValue =
  /** `signedId` and `unsignedId` are 64-bit IDs. */
  | { readonly type: 'bytes' | 'string' | 'bool' | 'int64' | 'signedId' | 'unsignedId' }
  | { readonly type: 'enum'; readonly values: Readonly<Record<string, number>> }
  /** `of` is a function, because messages may contain each other. */
  | { readonly type: 'message'; readonly of: () => MessageFields<unknown> }

export interface MessageFields<Message> {
  readonly codec: Pick<MessageCodec<Message>, 'create'>
  readonly fields: Readonly<Record<keyof Message, Field>>
}
