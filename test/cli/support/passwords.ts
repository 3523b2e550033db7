import * as fc from 'fast-check';

/** Each generated password begins and ends with this text, so that half a password is found too. */
export const MARK = 'zq7x';

export const SEED: number = Number(process.env['SEED'] ?? 1);

/** Generates passwords that have some of these characters in their middle. */
export const passwordsWith = (characters: string): fc.Arbitrary<string> =>
  fc
    .string({unit: fc.constantFrom(...characters.split('')), maxLength: 4})
    .map((middle) => MARK + middle + MARK);
