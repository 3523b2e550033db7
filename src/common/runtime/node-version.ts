// Refuses an old Node.js, where holdfast would fail with errors such as "… is not a function".
//
// The build calls this check in the first line of each entry, before any other code is loaded. So
// this file and its imports must run on any version of Node.js.

import {usableProcess, userAgent} from './platform.ts';

const MIN_MAJOR_VERSION = 26;

/** @throws {Error} if the runtime is Node.js, and its version is too old. */
export function checkNodeVersion(): void {
  // Bun, Deno and Workers report a version of Node.js too, which says nothing about their features.
  // Only the user agent tells those runtimes from Node.js, which has no user agent before version 21.
  const isNode = userAgent === undefined || userAgent.startsWith('Node.js');
  const version = isNode ? usableProcess?.versions?.node : undefined;
  if (version !== undefined && Number.parseInt(version, 10) < MIN_MAJOR_VERSION) {
    throw new Error(
      `holdfast needs Node.js ${MIN_MAJOR_VERSION} or later, but this is Node.js ${version}`,
    );
  }
}
