// What `holdfast check` needs of the library beyond the public API. The bundle of the command line
// has its own copy of each internal module, so the key is a global symbol.

export const DO_WITHOUT_MARKER: unique symbol = Symbol.for('holdfast.doWithoutMarker');
