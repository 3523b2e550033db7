const CODE = 'ERR_REPLY_LOST';

/** Returns the error of a command that a client would have sent a second time. */
export const replyLostError = (): Error =>
  Object.assign(
    new Error(
      'The connection broke before the reply arrived, so the call may or may not have run. Read your data before you repeat the call',
    ),
    {code: CODE},
  );

export const isReplyLost = (error: unknown): boolean => Object(error).code === CODE;
