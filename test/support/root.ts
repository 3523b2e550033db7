import {join} from 'node:path';

/** The folder of the checkout, with a slash at its end. */
export const ROOT: string = join(import.meta.dirname, '../../');
