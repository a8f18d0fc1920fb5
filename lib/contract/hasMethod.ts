/**
 * Whether a value of the application has a method. A strict object, such as a result of `envalid`, throws if an unknown
 * name is read, and would otherwise fail a check that only asks what kind of value it is.
 */
export function hasMethod(value: unknown, name: string): boolean {
  try {
    return typeof (value as Readonly<Record<string, unknown>> | null | undefined)?.[name] === 'function';
  } catch {
    return false;
  }
}
