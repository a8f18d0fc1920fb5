import { expect } from 'chai';
import { Command } from 'ioredis';
import { ReplyOrder } from '../../../../lib/master/connection/ReplyOrder';
import { isErrorReply } from '../../../../lib/protocol/replies';

describe('After a pub/sub message was taken for a reply', () => {
  it('an error reply does not count either, because it would suggest that the wrong command has not run', async () => {
    const order = new ReplyOrder(() => {});
    order.onSubscribe('channel');
    const [first, second] = [new Command('ping'), new Command('ping')];
    for (const command of [first, second]) order.watch(command);
    const outcomes = Promise.all([first, second].map(({ promise }) => promise.catch(isErrorReply)));
    first.resolve(['message', 'channel', 'text']);
    second.reject(Object.assign(new Error('NOSCRIPT'), { name: 'ReplyError' }));

    expect(await outcomes).to.eql([false, false]);
  });
});
