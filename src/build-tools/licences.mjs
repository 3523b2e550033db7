// Collects what the licences of the bundled packages oblige us to pass on. The bundles have no
// comments, so the text that is returned here is the only place where these notices survive.

import {existsSync, readdirSync, readFileSync} from 'node:fs';

const PACKAGE_FOLDER = /^.*\/node_modules\/(?:@[^/]+\/)?[^/]+/;
const LEGAL_FILE = /^(?:licen[cs]e|copying|notice)/i;
const COMMENT = /\/\*[\s\S]*?\*\/|(?:^[ \t]*\/\/.*\n)+/gm;
const LEGAL_COMMENT = /copyright|@license|@preserve|^\/\*!/i;

const RULE = '='.repeat(80);

/**
 * Returns the licences and notices of all packages from which the bundles include code.
 *
 * @param {readonly string[]} modules are the paths of the files in the bundles.
 * @returns {string}
 * @throws {Error} if a package has no licence file, because we may not ship it then.
 */
export function noticesOf(modules) {
  // On Windows, the paths have backslashes.
  const paths = modules.map((path) => path.replaceAll('\\', '/'));
  const files = [...new Set(paths)].filter((path) => PACKAGE_FOLDER.test(path)).toSorted();
  const folders = new Set(files.map((path) => PACKAGE_FOLDER.exec(path)[0]));

  const sections = [];
  const licences = new Set();
  for (const folder of folders) {
    const {name, version, license} = JSON.parse(read(`${folder}/package.json`));
    const ownFiles = files.filter((path) => path.startsWith(`${folder}/`));
    const texts = [...legalFilesOf(folder), ...legalCommentsOf(ownFiles)];
    sections.push(section(`${name} ${version} (${license})`, texts));
    licences.add(license);
  }

  // Some licences must be passed on in full, although packages only link to them. This folder has
  // their texts, named by their SPDX identifiers.
  for (const licence of licences) {
    const fullText = new URL(`${licence}.txt`, import.meta.url);
    if (existsSync(fullText)) sections.push(section(`The licence ${licence}`, [read(fullText)]));
  }
  return ['holdfast includes code of the following packages.\n', ...sections].join('\n');
}

function legalFilesOf(folder) {
  const names = readdirSync(folder).filter((name) => LEGAL_FILE.test(name));
  if (names.length === 0) throw new Error(`Cannot bundle ${folder}, which has no licence file`);
  return names.map((name) => read(`${folder}/${name}`));
}

/** A source file can have other authors, and another licence, than its package. */
function legalCommentsOf(files) {
  const comments = files.flatMap((path) => read(path).match(COMMENT) ?? []);
  return new Set(comments.filter((comment) => LEGAL_COMMENT.test(comment)));
}

const section = (title, texts) =>
  `${RULE}\n${title}\n${RULE}\n\n${texts.map((text) => text.trimEnd()).join('\n\n')}\n`;

const read = (path) => readFileSync(path, 'utf8');
