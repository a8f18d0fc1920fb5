import { expect } from 'chai';
import { chooseLocation, isConclusive, type PreviousChoice } from '../../../../lib/master/topology/chooseLocation';

type Report = Omit<PreviousChoice, 'hasFailed'>;

const report = (host: string, runId?: string): Report => ({ address: { host, port: 6379 }, epoch: 0, runId });
const OLD = report('old', 'a');
const OLD_ALIAS = report('old-alias', 'a');
const OLD_UNREACHED = report('old');
const NEW = report('new', 'b');
const NEW_ALIAS = report('new-alias', 'b');
const REPLICA = { ...NEW, isReplica: true };
const THIRD = report('third', 'c');
const PLACEHOLDER = report('placeholder');
const inUse = (location: Report): PreviousChoice => ({ ...location, hasFailed: false });

describe('The choice among the servers that Sentinels report in one epoch', () => {
  const rows: readonly (readonly [string, Report | null, readonly Report[], number, string])[] = [
    ['follows a majority to another server', OLD, [OLD, NEW, NEW], 3, 'new'],
    ['follows a majority that spells the other server in two ways', OLD, [OLD, NEW, NEW_ALIAS], 3, 'new'],
    ['is the same for a new process', null, [OLD, NEW, NEW_ALIAS], 3, 'new'],
    ['follows a majority if only the earlier report identifies our server', OLD, [OLD_UNREACHED, NEW, NEW], 3, 'new'],
    ['follows a majority if only a later report identifies our server', OLD_UNREACHED, [OLD, NEW, NEW], 3, 'new'],
    ['stays if two of five Sentinels know no master', OLD, [OLD, NEW, NEW], 5, 'old'],
    ['stays if the other server is still a replica', OLD, [OLD, REPLICA, REPLICA], 3, 'old'],
    ['stays at a tie', OLD, [NEW, NEW, OLD, OLD], 4, 'old'],
    ['stays if the others disagree about the server', OLD, [OLD, NEW, THIRD], 3, 'old'],
    ['stays if the others spell our server differently', OLD, [OLD_ALIAS, OLD_ALIAS, OLD], 3, 'old'],
    ['stays if the others have not reached their server', OLD, [PLACEHOLDER, PLACEHOLDER, OLD], 3, 'old'],
    ['stays if the others may mean our server', OLD_UNREACHED, [OLD_ALIAS, OLD_ALIAS, OLD_UNREACHED], 3, 'old'],
  ];
  for (const [title, previous, reports, sourceCount, host] of rows) {
    it(title, () => {
      expect(chooseLocation(reports, previous && inUse(previous), sourceCount)?.address.host).to.equal(host);
    });
  }

  it('waits for the slowest Sentinel only if that could tip the balance to another server', () => {
    const isEnough = (other: Report): boolean => isConclusive([OLD, other], inUse(OLD), 3);

    expect([NEW, OLD, OLD_ALIAS, PLACEHOLDER].map(isEnough)).to.eql([false, true, true, true]);
  });
});
