/** The building blocks from which `guardRecord.ts` declares the JSON values of the guard record. */

/**
 * A newer release may add fields to any stored object without changing the format number. We keep such fields when we
 * update the record, because that release's processes may still be running and rely on them.
 */
export interface Extensible {
  readonly unknownFields?: Readonly<Record<string, unknown>>;
}

/** An enumeration value that a newer release wrote. It equals none of our values, and is written back unchanged. */
export type Unrecognized = `unrecognized:${string}`;

/** Converts between a value and its JSON form. `decode` throws if the JSON has the wrong type. */
export interface Codec<Value> {
  decode(json: unknown): Value;
  encode(value: Value): unknown;
}

/** A field with a third element may be missing, and then has that value. It is not stored while it is undefined. */
type Field<Value> = readonly [storedName: string, codec: Codec<NonNullable<Value>>, ifMissing?: Value];

/** One row for each property of an object, so that the compiler rejects a property that would not be stored. */
export type Fields<Value> = { readonly [Name in Exclude<keyof Value, 'unknownFields'>]: Field<Value[Name]> };

export const STRING = checked<string>((json) => typeof json === 'string');
export const NUMBER = checked<number>((json) => typeof json === 'number');
export const BOOLEAN = checked<boolean>((json) => typeof json === 'boolean');
export const STRINGS = checked<readonly string[]>(
  (json) => Array.isArray(json) && json.every((element) => typeof element === 'string'),
);
export const OBJECT = checked<Readonly<Record<string, unknown>>>(
  (json) => typeof json === 'object' && json !== null && !Array.isArray(json),
);

/** A value that is stored as it is. */
function checked<Value>(isValid: (json: unknown) => boolean): Codec<Value> {
  const decode = (json: unknown): Value => {
    if (!isValid(json)) throw new TypeError('A stored field has the wrong type');
    return json as Value;
  };
  return { decode, encode: (value) => value };
}

/** @param spellings the stored form of each value */
export function enumeration<Value extends string>(spellings: Record<Value, string>): Codec<Value | Unrecognized> {
  const values = Object.keys(spellings) as Value[];
  return {
    decode: (json) => values.find((value) => spellings[value] === json) ?? `unrecognized:${STRING.decode(json)}`,
    encode: (value) => (value in spellings ? spellings[value as Value] : value.slice('unrecognized:'.length)),
  };
}

/** An object with any keys, whose order is kept. */
export function dictionary<Value>(codec: Codec<Value>): Codec<Readonly<Record<string, Value>>> {
  return {
    decode: (json) => mapValues(OBJECT.decode(json), (value) => codec.decode(value)),
    encode: (object) => mapValues(object, (value) => codec.encode(value)),
  };
}

/** An object with the fields of the table, and those that another release has written. */
export function struct<Value extends Extensible>(table: Fields<Value>): Codec<Value> {
  const fields = Object.entries(table) as [keyof Value & string, Field<unknown>][];
  return {
    decode(json) {
      const unread = new Map(Object.entries(OBJECT.decode(json)));
      const decoded: Record<string, unknown> = {};
      for (const [name, field] of fields) {
        const [storedName, codec, ifMissing] = field;
        const isOptional = field.length === 3;
        const value = isOptional && !unread.has(storedName) ? ifMissing : codec.decode(unread.get(storedName));
        if (value !== undefined) decoded[name] = value;
        unread.delete(storedName);
      }
      if (unread.size > 0) decoded['unknownFields'] = Object.fromEntries(unread);
      return decoded as Value;
    },
    encode(object) {
      const stored: Record<string, unknown> = {};
      for (const [name, [storedName, codec]] of fields) {
        const value = object[name];
        if (value !== undefined && value !== null) stored[storedName] = codec.encode(value);
      }
      return { ...stored, ...object.unknownFields };
    },
  };
}

/** Decodes JSON text. Returns null if the text is not JSON, or if a field is missing or has the wrong type. */
export function parseOrNull<Value>(codec: Codec<Value>, text: string): Value | null {
  try {
    return codec.decode(JSON.parse(text));
  } catch {
    return null;
  }
}

function mapValues<From, To>(object: Readonly<Record<string, From>>, convert: (value: From) => To): Record<string, To> {
  return Object.fromEntries(Object.entries(object).map(([key, value]) => [key, convert(value)]));
}
