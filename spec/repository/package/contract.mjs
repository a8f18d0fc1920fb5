/**
 * The contract: a smoke test of the library's main features. `check:runtimes` runs it on each runtime against the
 * installed tarball, and `check:servers` runs it against each server.
 *
 * The arguments are the URIs of three masters. The caller (followContract.ts) must kill and restart the first master
 * when the program prints the request, and must check that the program prints its last line.
 */
import assert from 'node:assert/strict';
import { connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { campaign, isLockError, RedisLock } from 'pip-services4-redlock-node';

const LONG_MS = 60_000;
/** Much shorter than the retry delay, and much longer than any delay on a busy machine. */
const SOON_MS = 20_000;
const LEASE_MS = 2_000;

const uris = process.argv.slice(2);

async function step(title, action) {
  await action();
  console.log(`  ${title}`);
}

async function until(condition, description) {
  for (const deadline = performance.now() + SOON_MS; !(await condition()); await sleep(5)) {
    assert(performance.now() < deadline, `not within ${SOON_MS} ms: ${description}`);
  }
}

/** Sends a command over a raw socket, bypassing the library, and returns the last line of the reply. */
function send(uri, command) {
  const { hostname, port } = new URL(uri);
  return new Promise((resolve, reject) => {
    let reply = '';
    const socket = connect(Number(port), hostname, () => socket.write(`${command}\r\nQUIT\r\n`));
    socket.setEncoding('utf8');
    socket.on('data', (data) => (reply += data));
    socket.on('error', reject);
    socket.on('close', () => resolve(reply.split('\r\n').at(-3)));
  });
}

async function onEachMaster(condition, description) {
  await until(async () => (await Promise.all(uris.map(condition))).every(Boolean), `${description} on each master`);
}

/** The retry delay is so long that only a pub/sub notification can wake a waiter in time. */
const options = { retry_timeout: LONG_MS, retry_jitter: 0, node_timeout: 1_000, connect_timeout: SOON_MS };
const [mine, theirs] = [1, 2].map(() => {
  const lock = new RedisLock();
  lock.configure({ connections: uris, options });
  return lock;
});

async function checkExclusion(key) {
  assert.equal(await theirs.tryAcquireLock(null, key, LONG_MS), false);
  await mine.releaseLock(null, key);
  assert.equal(await theirs.tryAcquireLock(null, key, LONG_MS), true);
  await theirs.releaseLock(null, key);
}

async function checkWakeUp(key) {
  await mine.acquireLock(null, key, LONG_MS);
  // acquireLock returns as soon as a quorum has granted the lock. If the waiter started now, the last master could
  // grant it the key, and the waiter would not join that master's wait queue.
  await onEachMaster(async (uri) => (await send(uri, `EXISTS ${key}`)) === ':1', 'the lock is held');
  const acquired = theirs.acquireLock(null, key, LONG_MS, LONG_MS).then(() => true);
  const hasSubscribedWaiter = async (uri) => {
    const waiter = await send(uri, `ZRANGE redlock:waiting:${key} 0 0`);
    return waiter !== '*0' && (await send(uri, 'PUBSUB CHANNELS redlock:free:*')) !== '*0';
  };
  await onEachMaster(hasSubscribedWaiter, 'a waiter is subscribed');
  await mine.releaseLock(null, key);
  assert(await Promise.race([acquired, sleep(SOON_MS, false, { ref: false })]), 'the release did not wake the waiter');
  await theirs.releaseLock(null, key);
}

async function checkTimeout(key) {
  await mine.acquireLock(null, key, LONG_MS);
  const error = await theirs.acquireLock(null, key, LONG_MS, 100).catch((reason) => reason);
  assert(isLockError(error, 'LOCK_TIMEOUT'), `expected LOCK_TIMEOUT, got ${error}`);
  await mine.releaseLock(null, key);
}

/**
 * After a stall, the replies are waiting in the sockets and their timeouts are overdue. Each runtime needs another
 * number of turns to read its sockets, and if the library waited too few, it would report healthy masters as down.
 */
async function checkOwnStall(key) {
  // Where in its cycle of turns a runtime stalls is a matter of chance, so one stall might pass.
  for (const id of [1, 2, 3]) {
    await mine.mutex(key, { timeout: SOON_MS }).withLock(() => sleep(100));
    const call = mine.mutex(`${key}/${id}`).tryAcquire();
    // These ticks write the request, but read no socket.
    for (let tick = 0; tick < 5; tick += 1) await new Promise((resolve) => process.nextTick(resolve));
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1.2 * options.node_timeout);
    assert.equal((await (await call)?.release())?.kind, 'released');
  }
}

async function checkRenewal(keys) {
  const lease = await mine.acquireLease(null, keys, LEASE_MS, { autoRenew: true });
  await sleep(2.5 * LEASE_MS);
  assert(lease.isValid() && !lease.signal.aborted, 'the lease was not renewed');
  assert.equal(await theirs.tryAcquireLease(null, keys, LEASE_MS), null);
  assert.equal((await lease.release()).kind, 'released');
}

async function checkFencing(key) {
  let last = 0;
  for (const lock of [mine, theirs, mine]) {
    const lease = await lock.acquireLease(null, key, LONG_MS, { fencing: true });
    assert(lease.fencingToken > last, `${lease.fencingToken} came after ${last}`);
    last = lease.fencingToken;
    await lease.release();
  }
}

async function checkHandOver(key) {
  const lease = await mine.acquireLease(null, key, LONG_MS);
  const adopted = await theirs.adoptLease(null, JSON.parse(JSON.stringify(lease.handOver())));
  assert.equal(await mine.tryAcquireLock(null, key, LONG_MS), false);
  assert.equal((await adopted.release()).kind, 'released');
}

async function checkMasterFailure(lock) {
  const isGone = () => lock.getStatus().masters.some(({ state }) => state !== 'ready');
  await until(isGone, 'the master is reported as not ready');
  assert.equal(lock.getStatus().canLock, true);
}

/** The restarted master must receive the lock from the other masters. */
async function checkRecovery(key) {
  const isReady = (lock) => lock.getStatus().masters.every(({ state }) => state === 'ready');
  await until(() => isReady(mine) && isReady(theirs), 'the master is admitted again');
  assert.equal(await send(uris[0], `EXISTS ${key}`), ':1');
  assert.equal(await theirs.tryAcquireLock(null, key, LONG_MS), false);
}

/**
 * The signals of leaders and nested leases abort themselves when `aborted` is read after they are due. Deno's `abort()` reads that
 * property, so an unguarded signal would overflow the stack there, and no spec on Node.js would notice.
 */
async function checkDerivedSignals(key) {
  const stop = new AbortController();
  await campaign(mine.mutex(key), () => stop.abort(), stop.signal);

  const mutex = mine.mutex(key, { timeout: SOON_MS });
  const outlast = ({ signal }) => until(() => signal.aborted, 'the nested lease is lost');
  const nested = mutex.withLock((within) => mutex.withLock(outlast, { within }), { maxHold: LEASE_MS });
  await assert.rejects(nested, { code: 'LOCK_LOST' });
}

/** These parts of the library are separate files, which the runtime loads on first use. */
async function checkLazyParts(key) {
  const inMemory = new RedisLock('memory://contract');
  assert.equal(await inMemory.mutex(key).withLock((lease) => lease.isValid()), true);
  await inMemory.close();
  const notACluster = new RedisLock(uris[1].replace('redis:', 'redis-cluster:'), { connect_timeout: 200 });
  await assert.rejects(notACluster.open(null), isLockError);
  await notACluster.close();
}

async function main() {
  const { bun, deno, node } = process.versions;
  console.log(bun ? `bun ${bun}` : deno ? `deno ${deno}` : `node ${node}`);
  await step('open', async () => {
    await Promise.all([mine.open(null), theirs.open(null)]);
    assert.deepEqual([mine.getStatus().quorum, mine.getStatus().masters.length], [2, 3]);
  });
  await step('acquire', async () => assert.equal(await mine.tryAcquireLock(null, 'contract/turns', LONG_MS), true));
  await step('exclude', () => checkExclusion('contract/turns'));
  await step('wake', () => checkWakeUp('contract/wake'));
  await step('time out', () => checkTimeout('contract/timeout'));
  await step('stall with a command in flight', () => checkOwnStall('contract/stall'));
  await step('renew', () => checkRenewal(['contract/a', 'contract/b']));
  await step('fence', () => checkFencing('contract/fenced'));
  await step('hand over', () => checkHandOver('contract/handed'));
  await step('stop a leader, and lose a nested lease', () => checkDerivedSignals('contract/signals'));
  await step('load on first use', () => checkLazyParts('contract/lazy'));
  await mine.acquireLock(null, 'contract/kept', LONG_MS);
  console.log('  now kill a master');
  await step('lose a master', async () => {
    await Promise.all([mine, theirs].map(checkMasterFailure));
    assert.equal(await mine.tryAcquireLock(null, 'contract/minority', LONG_MS), true);
    await checkExclusion('contract/minority');
  });
  console.log('  now restart it without its data');
  await step('restart empty', () => checkRecovery('contract/kept'));
  await step('close', async () => {
    await mine.acquireLock(null, 'contract/held', LONG_MS);
    const lease = await mine.acquireLease(null, 'contract/stopped', LONG_MS);
    lease.signal.addEventListener('abort', () => void lease.release());
    await mine.close(null);
    assert.equal(await theirs.tryAcquireLock(null, 'contract/held', LONG_MS), false);
    await theirs.mutex('contract/stopped', { timeout: SOON_MS }).withLock(() => {});
    await theirs.close(null);
    assert.equal(mine.isOpen() || theirs.isOpen(), false);
  });
  console.log('  done');
}

main().catch((error) => {
  console.error(error);
  // Open connections would keep the process alive.
  process.exit(1);
});
