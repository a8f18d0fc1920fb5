import { expect } from 'chai';
import { Context, toContext, traceIdOf } from '../../../lib/contract/Context';

describe('Context', () => {
  it('returns its values', () => {
    const context = new Context({ user: 'me' });
    expect(context.get('user')).to.equal('me');
    expect(context.get('toString')).to.equal(undefined);
    expect(new Context().get('user')).to.equal(undefined);
  });

  it('stores a trace id under the name that Pip.Services uses', () => {
    expect(Context.fromTraceId('123').get('trace_id')).to.equal('123');
  });
});

describe('traceIdOf', () => {
  const cases: [title: string, context: Parameters<typeof traceIdOf>[0], traceId: string | undefined][] = [
    ['accepts a string as a trace id', '123', '123'],
    ['returns undefined for an empty string', '', undefined],
    ['returns undefined for null', null, undefined],
    ['returns undefined for undefined', undefined, undefined],
    ['reads trace_id of a context', new Context({ trace_id: 'a', traceId: 'b' }), 'a'],
    ['reads traceId of a context', new Context({ trace_id: '', traceId: 'b' }), 'b'],
    ['returns undefined for a context without a trace id', new Context(), undefined],
    ['returns undefined for a trace id that is not a string', new Context({ trace_id: 5 }), undefined],
  ];
  for (const [title, context, traceId] of cases) {
    it(title, () => expect(traceIdOf(context)).to.equal(traceId));
  }
});

describe('toContext', () => {
  it('returns a context unchanged', () => {
    const context = new Context();
    expect(toContext(context)).to.equal(context);
  });

  it('creates a context for a trace id, and an empty one for null', () => {
    expect(toContext('123').get('trace_id')).to.equal('123');
    expect(toContext(null).get('trace_id')).to.equal(undefined);
    expect(toContext(undefined).get('trace_id')).to.equal(undefined);
  });
});
