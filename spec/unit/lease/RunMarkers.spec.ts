import { expect } from 'chai';
import { type SinonFakeTimers, useFakeTimers } from 'sinon';
import { RunMarkers } from '../../../lib/lease/RunMarkers';
import { RUN_MARKER_SUFFIX } from '../../../lib/protocol/constants';

const markerOf = (job: string | number, token = 'token') => ({
  keys: [`${job}${RUN_MARKER_SUFFIX}`],
  token,
  createdAtMs: 0,
});

describe('RunMarkers', () => {
  let clock: SinonFakeTimers;
  let markers: RunMarkers;
  beforeEach(() => {
    clock = useFakeTimers({ toFake: ['Date', 'performance'] });
    markers = new RunMarkers();
  });
  afterEach(() => clock.restore());

  const jobs = (longerThanMs = 0): readonly string[] =>
    markers.locksLongerThan(longerThanMs).map(({ key }) => key.replace(RUN_MARKER_SUFFIX, ''));

  it('has each marker with the rest of its time, and no other kept lock', () => {
    markers.add(markerOf('short'), 400);
    markers.add(markerOf('long'), 1_000);
    markers.add({ keys: ['cooldown'], token: 'token', createdAtMs: 0 }, 1_000);
    expect([jobs(), jobs(400)]).to.eql([['short', 'long'], ['long']]);

    clock.tick(400);
    expect(markers.locksLongerThan(0).map(({ ttlMs }) => ttlMs)).to.eql([600]);
  });

  it('keeps the 1,000 that were written last', () => {
    for (let job = 0; job < 1_000; job++) markers.add(markerOf(job), 1_000);
    markers.add(markerOf(0), 1_000);
    markers.add(markerOf('new'), 1_000);

    expect(jobs()).to.have.lengthOf(1_000).and.include.members(['0', '2', 'new']).and.not.include('1');
  });

  it('makes room by forgetting expired markers before an older one that still counts', () => {
    markers.add(markerOf('daily'), 86_400_000);
    for (let job = 0; job < 3_000; job++) {
      markers.add(markerOf(job), 500);
      clock.tick(1);
    }

    expect(jobs()).to.have.lengthOf(500).and.include('daily');
  });

  it('forgets a marker that is found missing, unless a later run has replaced it', () => {
    markers.add(markerOf('deleted'), 1_000);
    markers.add(markerOf('replaced'), 1_000);
    const missing = markers.locksLongerThan(0);
    markers.add(markerOf('replaced', 'later token'), 1_000);
    for (const marker of missing) marker.forget();

    expect(jobs()).to.eql(['replaced']);
  });
});
