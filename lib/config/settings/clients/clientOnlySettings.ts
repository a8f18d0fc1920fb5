/**
 * Recognizes the options that a Redis client may need to connect, and that the lock copies only from the client itself.
 */

const ADDRESS_OR_SENTINEL_OPTION = /^(?:natMap|nodeAddressMap|dnsLookup|sentinelTLS|enableTLSForSentinelMode)\b/;
const SOCKET_OPTION = /^(?:tls|ssl|socket)\.(?:checkServerIdentity|lookup)\b/;

/** Returns the key of such an option without the keys inside it, such as the addresses of a `natMap`, or else null. */
export const clientOnlyNameOf = (key: string): string | null =>
  (ADDRESS_OR_SENTINEL_OPTION.exec(key) ?? SOCKET_OPTION.exec(key))?.[0] ?? null;
