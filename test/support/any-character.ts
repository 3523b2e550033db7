import * as fc from 'fast-check';

/** Any character of Unicode. The unit `binary` of fast-check is the same, but loads for 2 s. */
export const anyCharacter: fc.Arbitrary<string> = fc
  .nat(0x10_ff_ff)
  .filter((code) => code < 0xd8_00 || code > 0xdf_ff)
  .map((code) => String.fromCodePoint(code));
