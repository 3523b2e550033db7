// Looks at an instance in a result of `once`, so that result-gaps.ts can compare it with its JSON.
//
// A getter can start a query, as a lazy relation of TypeORM does, so getters are not run. But the
// rows of Mongoose and Sequelize have a getter for each field, and their JSON lacks both the fields
// that are unset and the fields that `toJSON` hides. Only the value tells those apart. So the
// schema of such a row is asked which getters are fields, and only those getters are run.

/** Stands for the value of a getter that is not run, or that throws. */
export const UNKNOWN: unique symbol = Symbol('the value is unknown');

/** An object as the application sees it. */
export interface Original {
  /** The properties that a copy must not lack in silence. */
  readonly names: readonly string[];
  /** Returns the value of a property, or {@link UNKNOWN}. */
  read(name: string): unknown;
}

export const isObject = (value: unknown): value is object =>
  typeof value === 'object' && value !== null;

/** Whether an object has no class. This is also right for an object of another realm. */
export function isPlain(value: object): boolean {
  const prototype: object | null = Object.getPrototypeOf(value);
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}

const NO_GETTERS: readonly string[] = [];

const gettersByPrototype = new WeakMap<object, readonly string[]>();

/** Returns the names of the getters that an object has from its classes. */
export function gettersOf(value: object): readonly string[] {
  if (isPlain(value)) return NO_GETTERS;
  return gettersByPrototype.getOrInsertComputed(Object.getPrototypeOf(value), (prototype) => {
    const properties = Object.entries(Object.getOwnPropertyDescriptors(prototype));
    const own = properties
      .filter(([, property]) => property.get !== undefined)
      .map(([name]) => name);
    return [...new Set([...own, ...gettersOf(prototype)])];
  });
}

/** Takes an instance of a class, or an object that `read` has returned. */
export function originalOf(value: object): Original {
  if (value instanceof MongooseObject) return value;
  if (isMongooseDocument(value)) return new MongooseObject(value, value, '');
  if (isSequelizeRow(value)) return new SequelizeRow(value);
  return {names: gettersOf(value), read: (name) => ownValueOf(value, name)};
}

/** Whether a value that `read` has returned is an object without any data. */
export function isEmptyObject(value: unknown): value is object {
  if (!isObject(value)) return false;
  if (isPlain(value)) return Object.keys(value).length === 0;
  const original = originalOf(value);
  return original instanceof MongooseObject && original.isEmpty;
}

function ownValueOf(object: object, name: string): unknown {
  const property = Object.getOwnPropertyDescriptor(object, name);
  return property !== undefined && 'value' in property ? property.value : UNKNOWN;
}

function runGetter(object: object, name: string): unknown {
  try {
    return Reflect.get(object, name);
  } catch {
    // The application's getter for a field may not expect that field to be unset.
    return UNKNOWN;
  }
}

interface SequelizeModel {
  readonly constructor: {getAttributes(): Readonly<Record<string, {readonly get?: unknown}>>};
}

const isSequelizeRow = (value: object): value is SequelizeModel =>
  'getDataValue' in value && typeof Object(value.constructor).getAttributes === 'function';

class SequelizeRow implements Original {
  readonly names: readonly string[];
  readonly #row: SequelizeModel;

  constructor(row: SequelizeModel) {
    this.names = gettersOf(row);
    this.#row = row;
  }

  read(name: string): unknown {
    const attribute = this.#row.constructor.getAttributes()[name];
    // An attribute with its own `get` can do anything. `toJSON` runs it if it was selected.
    const isField = attribute !== undefined && attribute.get === undefined;
    return isField ? runGetter(this.#row, name) : ownValueOf(this.#row, name);
  }
}

interface MongooseOptions {
  get(option: 'toJSON'): {readonly virtuals?: unknown; readonly getters?: unknown} | undefined;
}

interface MongooseDocument {
  readonly constructor: {
    readonly schema: MongooseOptions & {
      /** The instance of Mongoose, which has the defaults of all schemas. */
      readonly base?: MongooseOptions;
      pathType(path: string): 'real' | 'nested' | 'virtual' | 'adhocOrUndefined';
    };
  };
  /** Returns the document that contains a subdocument, and otherwise the document itself. */
  ownerDocument(): MongooseDocument;
}

const isMongooseDocument = (value: object): value is MongooseDocument =>
  'ownerDocument' in value && typeof Object(value.constructor).schema?.pathType === 'function';

/** A document, a subdocument, or a nested path such as `user.address`. */
class MongooseObject implements Original {
  readonly names: readonly string[];
  readonly #document: MongooseDocument;
  readonly #object: object;
  readonly #prefix: string;

  /** `prefix` is `address.` for that nested path, and empty if `object` is the document itself. */
  constructor(document: MongooseDocument, object: object, prefix: string) {
    // A nested path has its getters as own properties.
    this.names = prefix === '' ? gettersOf(object) : Object.keys(object);
    this.#document = document;
    this.#object = object;
    this.#prefix = prefix;
  }

  /** Whether this is a part of a document, and none of its fields is set. */
  get isEmpty(): boolean {
    // Populated documents can refer to each other, so the search would never end.
    if (this.#object === this.#document.ownerDocument()) return false;
    return this.names
      .map((name) => this.read(name))
      .every((value) => value === undefined || value === UNKNOWN || isEmptyObject(value));
  }

  read(name: string): unknown {
    const path = this.#prefix + name;
    const type = this.#document.constructor.schema.pathType(path);
    if (type === 'adhocOrUndefined') return UNKNOWN;
    // A virtual can do anything, so it is only run if `toJSON` runs it anyway.
    if (type === 'virtual' && !this.#hasVirtualsInJson) return UNKNOWN;
    const value = runGetter(this.#object, name);
    const isNested = type === 'nested' && isObject(value);
    return isNested ? new MongooseObject(this.#document, value, `${path}.`) : value;
  }

  get #hasVirtualsInJson(): boolean {
    const {schema} = this.#document.constructor;
    const {virtuals, getters} = {
      ...schema.base?.get('toJSON'),
      ...this.#document.ownerDocument().constructor.schema.get('toJSON'),
      ...schema.get('toJSON'),
    };
    return (virtuals ?? getters) === true;
  }
}
