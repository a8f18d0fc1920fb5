import { expect } from 'chai';
import { parseServerInfo, type ServerInfo } from '../../../lib/protocol/ServerInfo';

const parse = (...lines: readonly string[]): ServerInfo => parseServerInfo(lines.join('\r\n'), 7, null);

describe('ServerInfo', () => {
  it('recognizes the Sentinels of Redis, Valkey and Redict', () => {
    for (const program of ['redis', 'server', 'redict']) {
      expect(parse(`${program}_mode:sentinel`, 'role:master').isSentinel, program).to.equal(true);
      expect(parse(`${program}_mode:standalone`, 'role:master').isSentinel, program).to.equal(false);
    }
  });

  it('recognizes both role names of a replica', () => {
    expect(['master', 'slave', 'replica'].map((role) => parse(`role:${role}`).isReplica)).to.eql([false, true, true]);
  });

  it('does not count a backup as a replica, but does count a replica that announces no port', () => {
    const backup = 'slave0:ip=::1,port=0,state=wait_bgsave,offset=0,lag=0';
    const replica = (port: number, offset: number): string =>
      `slave1:ip=10.0.0.2,port=${port},state=online,offset=${offset},lag=0`;

    expect(parse('connected_slaves:1', backup).hasReplicas).to.equal(false);
    expect(parse('connected_slaves:2', backup, replica(6379, 0)).hasReplicas).to.equal(true);
    expect(parse('connected_slaves:2', backup, replica(0, 14)).hasReplicas).to.equal(true);
    expect(parse('connected_slaves:1').hasReplicas).to.equal(true);
  });

  it('recognizes the versions whose scripts ignore min-replicas-to-write', () => {
    const ignores = (version: string): boolean => parse(`redis_version:${version}`).scriptsIgnoreMinReplicas;

    expect(['5.0.14', '6.0.16', '6.2.0', '6.2.6'].map(ignores)).to.eql([true, true, true, true]);
    expect(['6.0.17', '6.2.7', '6.3.4', '7.0.0', '7.2.4', '255.255.255', ''].map(ignores)).not.to.include(true);
  });

  it('does not guess an eviction policy that the server does not report', () => {
    expect(parse('maxmemory_policy:volatile-lru').maxmemoryPolicy).to.equal('volatile-lru');
    expect(parse('role:master').maxmemoryPolicy).to.equal(null);
    expect(parseServerInfo(null, 7, null).maxmemoryPolicy).to.equal(null);
  });

  it('discards the connection id 0, for which CLIENT KILL on Redis 6 would close all connections', () => {
    expect(parseServerInfo('role:master', 0, null).connectionId).to.equal(null);
  });
});
