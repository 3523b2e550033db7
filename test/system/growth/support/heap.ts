import {Session} from 'node:inspector/promises';
import {types} from 'node:util';

/** The name of a global function, through which the inspector hands the objects over. */
const RECEIVER = 'receiveObjectsOfHeap';

function entriesOf(object: object): number {
  if (types.isMap(object) || types.isSet(object)) return object.size;
  return Array.isArray(object) ? object.length : 0;
}

/**
 * Counts the objects that survive a garbage collection, and the entries of the arrays, maps and sets
 * among them. Unlike the size of the heap, this count does not depend on what V8 has compiled, so a
 * few calls show a leak.
 */
export async function countHeapItems(): Promise<number> {
  let count = 0;
  Reflect.set(globalThis, RECEIVER, (objects: readonly object[]) => {
    for (const object of objects) count += 1 + entriesOf(object);
  });
  const session = new Session();
  session.connect();
  try {
    const {result} = await session.post('Runtime.evaluate', {expression: 'Object.prototype'});
    const {objects} = await session.post('Runtime.queryObjects', {
      prototypeObjectId: String(result.objectId),
    });
    const {exceptionDetails} = await session.post('Runtime.callFunctionOn', {
      objectId: objects.objectId,
      functionDeclaration: `function () { ${RECEIVER}(this); }`,
    });
    if (exceptionDetails !== undefined) throw new Error(exceptionDetails.exception?.description);
    return count;
  } finally {
    session.disconnect();
    Reflect.deleteProperty(globalThis, RECEIVER);
  }
}
