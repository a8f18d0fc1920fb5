/** Whether `AbortSignal.any` has combined this signal with others. Only a symbol of Node.js shows that. */
export function isSourceOfSignal(signal: AbortSignal): boolean {
  return Object.getOwnPropertySymbols(signal).some(({ description }) => description === 'kDependantSignals');
}
