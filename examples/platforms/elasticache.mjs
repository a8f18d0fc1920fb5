/**
 * Connects to three ElastiCache replication groups with TLS and IAM. A token is signed for one group, so the example uses
 * `credentials`, which has one section for each connection.
 *
 * Your IAM role needs `elasticache:Connect` on the groups and on the user, and the user needs the permissions of `app` in
 * ../redis/users.acl. ElastiCache evicts keys by default, so set `maxmemory-policy` to `noeviction` in the parameter group.
 *
 * ElastiCache Serverless caches may all report `run_id:0`. The library then takes several of them for one server, and
 * refuses them.
 *
 * This example has not been tested on AWS, only against local servers.
 */
import { Sha256 } from '@aws-crypto/sha256-js';
import { fromNodeProviderChain } from '@aws-sdk/credential-providers';
import { SignatureV4 } from '@smithy/signature-v4';
import { RedisLock } from 'pip-services4-redlock-node';

const username = 'app'; // an ElastiCache user whose authentication mode is IAM
const groups = ['locks-a', 'locks-b', 'locks-c']; // the IDs of the replication groups
const signer = new SignatureV4({
  service: 'elasticache',
  region: 'us-east-1',
  credentials: fromNodeProviderChain(),
  sha256: Sha256,
});

async function tokenFor(group) {
  const request = { method: 'GET', protocol: 'http:', hostname: group, path: '/', headers: { host: group } };
  const query = { Action: 'connect', User: username };
  const signed = await signer.presign({ ...request, query }, { expiresIn: 900 });
  return `${group}/?${new URLSearchParams(signed.query)}`;
}

export const lock = new RedisLock({
  connections: groups.map((group) => `rediss://master.${group}.xxxxxx.use1.cache.amazonaws.com:6379`),
  credentials: groups.map((group) => ({ username, password: () => tokenFor(group) })),
});
