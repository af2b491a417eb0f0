/** The JSON form of a model message in the API: fields are optional, bytes are base64. */
export type ApiType<T> = T extends Uint8Array
  ? string
  : T extends (infer Item)[]
    ? ApiType<Item>[]
    : T extends object
      ? string extends keyof T
        ? T
        : { [Key in keyof T]?: ApiType<NonNullable<T[Key]>> | undefined }
      : T;
