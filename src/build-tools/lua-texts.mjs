// Puts the text of a script together. Redis has no modules, so a line `-- @include a b` stands for
// the files include/a.lua and include/b.lua. Each file is included once, at the first such line.
//
// Lua creates every function anew each time a script runs, and allocates memory for each outer
// variable that a function uses. For a free lock that is a noticeable part of the work, so:
//
// - Included functions that a script does not use are left out.
// - An included constant, such as `local DONE = 1`, is replaced by its value in the whole script.
// - A script can include a file inside a function, below the `return` of its common case.
import luaparse from 'luaparse';
import {readdirSync, readFileSync} from 'node:fs';

const INCLUDE = /^ *-- @include (.+)\n/m;
const COMMENTS = /^ *--.*\n/gm;

/** Comments and strings are matched as a whole, so that no name is found inside them. */
const COMMENT_STRING_OR_NAME = /--.*|'(?:[^'\\]|\\.)*'|"(?:[^"\\]|\\.)*"|\w+/g;

/** Returns the paths of all Lua files in and below a folder, in alphabetical order. */
export const allLuaFiles = (folder) =>
  readdirSync(folder, {encoding: 'utf8', recursive: true})
    .filter((file) => file.endsWith('.lua'))
    .toSorted();

/** Returns the paths of the scripts, which are all Lua files outside `include`. */
export const luaFiles = (folder) =>
  allLuaFiles(folder).filter((file) => !file.startsWith('include'));

export const read = (folder, file) =>
  readFileSync(new URL(file, folder), 'utf8').replaceAll('\r\n', '\n');

/** Whether an expression is a number or a string. */
const isLiteral = ({type, operator, argument}) =>
  operator === '-' ? argument?.type === 'NumericLiteral' : /^(?:Numeric|String)Literal$/.test(type);

const isConstant = ({type, variables, init}) =>
  type === 'LocalStatement' &&
  variables.every(({name}, at) => /^[A-Z\d_]+$/.test(name) && init[at] && isLiteral(init[at]));

/** Splits included code into parts: constants with their values, functions, and other statements. */
function statementsOf(text) {
  const code = text.replaceAll(COMMENTS, '');
  const sourceOf = ({range}) => code.slice(...range);
  return luaparse.parse(code, {luaVersion: '5.1', ranges: true}).body.flatMap((statement) => {
    const {variables, init, identifier} = statement;
    return isConstant(statement)
      ? variables.map(({name}, at) => ({constant: name, text: sourceOf(init[at])}))
      : {text: `${sourceOf(statement)}\n`, isIncluded: true, functionName: identifier?.name};
  });
}

/** Returns the parts of a file, with the parts of the files that it includes in their places. */
function expand(folder, file, included) {
  // `split` puts the names behind each `@include` at the odd indexes.
  return read(folder, file)
    .split(INCLUDE)
    .flatMap((text, index) => {
      if (index % 2 === 0) return file.startsWith('include') ? statementsOf(text) : [{text}];
      return text.split(' ').flatMap((name) => {
        if (included.has(name)) return [];
        included.add(name);
        return expand(folder, `include/${name}.lua`, included);
      });
    });
}

function withoutUnusedFunctions(parts) {
  const usedWords = new Set();
  // A function can only be used by the code below it, so the parts are visited from the end.
  const used = parts.toReversed().filter(({text, functionName}) => {
    if (functionName !== undefined && !usedWords.has(functionName)) return false;
    for (const word of text.replaceAll(COMMENTS, '').match(/\w+/g) ?? []) usedWords.add(word);
    return true;
  });
  return used.toReversed();
}

function withValuesForConstants(parts) {
  const values = new Map(parts.map(({constant, text}) => [constant, text]));
  const valueOf = (word) => {
    const value = values.get(word) ?? word;
    // Without the parentheses, a minus sign before a negative value would begin a comment.
    return value !== word && value.startsWith('-') ? `(${value})` : value;
  };
  return parts
    .filter(({constant}) => constant === undefined)
    .map(({text, isIncluded, functionName}) => ({
      text: text.replaceAll(COMMENT_STRING_OR_NAME, valueOf),
      isIncluded,
      functionName,
    }));
}

/** Returns the parts of a script as `{text, isIncluded}`: its own code, and what it includes. */
export const partsOf = (folder, file) =>
  withoutUnusedFunctions(withValuesForConstants(expand(folder, file, new Set())));

/** Returns the whole text of a script, which still has its own comments. */
export const textOf = (folder, file) =>
  partsOf(folder, file)
    .map(({text}) => text)
    .join('');
