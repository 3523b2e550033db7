export interface Script {
  /** The SHA-1 of the text, for `EVALSHA`. If it is empty, the text is sent with each call. */
  readonly sha1: string;
  readonly text: string;
  /** Whether the text includes commands or Lua from the application. @defaultValue false */
  readonly hasUserCode?: boolean;
}
