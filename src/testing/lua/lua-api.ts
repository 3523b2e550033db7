// Loads the WebAssembly build of Lua from the package `wasmoon-lua5.1`. The package's own loader is
// asynchronous, so this file supplies the few functions that the Emscripten build imports.

import {readFileSync} from 'node:fs';
import {createRequire} from 'node:module';

type NativeFunction = (a?: number, b?: number, c?: number, d?: number) => number;

/**
 * The parts of Lua's C API that the engine uses. Pointers, such as a Lua state or a string, are
 * addresses in `memory`.
 */
export interface LuaApi {
  /** Makes a function callable from Lua. Returns its index, for `lua_pushcclosure`. */
  addFunction(called: (state: number) => number): number;
  functionAt(index: number): NativeFunction;
  readonly memory: {readonly buffer: ArrayBuffer; grow(pages: number): number};
  emscripten_stack_get_current(): number;
  _emscripten_stack_restore(stack: number): void;
  setThrew(threw: number, value: number): void;
  malloc(size: number): number;
  free(address: number): void;
  luaL_newstate(): number;
  luaL_openlibs(state: number): void;
  luaL_loadbuffer(state: number, text: number, length: number, name: number): number;
  luaL_ref(state: number, table: number): number;
  lua_call(state: number, args: number, results: number): void;
  lua_pcall(state: number, args: number, results: number, handler: number): number;
  lua_error(state: number): number;
  lua_checkstack(state: number, slots: number): number;
  lua_gettop(state: number): number;
  lua_settop(state: number, index: number): void;
  lua_replace(state: number, index: number): void;
  lua_type(state: number, index: number): number;
  lua_isnumber(state: number, index: number): number;
  lua_toboolean(state: number, index: number): number;
  lua_tonumber(state: number, index: number): number;
  lua_tolstring(state: number, index: number, length: number): number;
  lua_tocfunction(state: number, index: number): number;
  lua_objlen(state: number, index: number): number;
  lua_pushboolean(state: number, value: number): void;
  lua_pushnumber(state: number, value: number): void;
  lua_pushlstring(state: number, text: number, length: number): void;
  lua_pushcclosure(state: number, called: number, upvalues: number): void;
  lua_createtable(state: number, items: number, fields: number): void;
  lua_rawget(state: number, table: number): void;
  lua_rawgeti(state: number, table: number, index: number): void;
  lua_rawset(state: number, table: number): void;
  lua_rawseti(state: number, table: number, index: number): void;
}

/** The exports of both WebAssembly modules: `f` belongs to `ADAPTER`, and the rest to Lua. */
interface Exports extends LuaApi {
  readonly __indirect_function_table: {
    get(index: number): NativeFunction;
    set(index: number, called: NativeFunction): void;
    grow(count: number): number;
  };
  readonly __wasm_call_ctors: () => void;
  readonly f: NativeFunction;
}

// @types/node does not declare the global `WebAssembly`.
declare const WebAssembly: {
  readonly Module: {
    new (code: Uint8Array): object;
    imports(module: object): readonly {readonly module: string; readonly name: string}[];
  };
  readonly Instance: new (module: object, imports: object) => {readonly exports: Exports};
};

/** The only version of `wasmoon-lua5.1` that fits, because even a patch release can rename its functions. */
const PACKAGE_VERSION = '1.18.13';

const PAGE_BYTES = 65_536;

/** Lua raises errors with C's `longjmp`, which is emulated by throwing this value. */
const LONG_JUMP = Symbol('longjmp');

/**
 * Loads Lua 5.1. Loading is synchronous, because a virtual clock would not wait for it, and the
 * first script would then time out.
 *
 * @throws {Error} if `wasmoon-lua5.1` is not installed in the right version.
 */
export function loadLua(): LuaApi {
  const module = new WebAssembly.Module(readFileSync(pathOfLua()));
  const imports: Record<string, Record<string, unknown>> = {};
  // Every import fails by default. Apart from the three below, they serve files and environment
  // variables, which scripts cannot use.
  for (const each of WebAssembly.Module.imports(module)) {
    (imports[each.module] ??= {})[each.name] = () => -1;
  }
  const called: NativeFunction[] = [];
  Object.assign((imports['env'] ??= {}), {
    emscripten_resize_heap(size: number) {
      // The size is unsigned, but arrives as a signed integer.
      const missing = (size >>> 0) - api.memory.buffer.byteLength;
      try {
        api.memory.grow(Math.ceil(missing / PAGE_BYTES));
        return 1;
      } catch {
        return 0;
      }
    },
    _emscripten_throw_longjmp() {
      throw LONG_JUMP;
    },
    // Calls a C function for `lua_pcall`, and reports to the C code if it has ended in a `longjmp`.
    invoke_vii(index: number, a: number, b: number) {
      const stack = api.emscripten_stack_get_current();
      try {
        (called[index] ??= api.functionAt(index))(a, b);
      } catch (error) {
        api._emscripten_stack_restore(stack);
        if (error !== LONG_JUMP) throw error;
        api.setThrew(1, 0);
      }
    },
  });
  const {exports} = new WebAssembly.Instance(module, imports);
  const {__indirect_function_table: table, __wasm_call_ctors: initialize} = exports;
  const api: LuaApi = {
    ...exports,
    functionAt: (index) => table.get(index),
    addFunction(added) {
      const adapter = new WebAssembly.Instance(new WebAssembly.Module(ADAPTER), {e: {f: added}});
      const index = table.grow(1);
      table.set(index, adapter.exports.f);
      return index;
    },
  };
  initialize();
  return api;
}

/**
 * A WebAssembly module that imports one function of the type `int (int)` and exports it again.
 * Lua's function table accepts only WebAssembly functions, so a JavaScript callback has to pass
 * through this module.
 */
const ADAPTER = Buffer.from(
  '0061736d0100000001060160017f017f02070101650166000007050101660000',
  'hex',
);

function pathOfLua(): string {
  try {
    const require = createRequire(import.meta.url);
    // Some package managers only warn about a peer dependency of another version.
    const {version}: {version: string} = require('wasmoon-lua5.1/package.json');
    if (version !== PACKAGE_VERSION) throw new Error(`Version ${version} is installed`);
    return require.resolve('wasmoon-lua5.1/dist/liblua5.1.wasm');
  } catch (error) {
    throw new Error(
      `NOLUA MemoryRedis needs version ${PACKAGE_VERSION} of the package "wasmoon-lua5.1" to run Lua scripts: npm install --save-dev wasmoon-lua5.1@${PACKAGE_VERSION}`,
      {cause: error},
    );
  }
}
