import { expect } from 'chai';
import { parseCommand } from './options';

const optionsOf = (...args: readonly string[]) => {
  const command = parseCommand(args);
  return command.kind === 'run' ? command.options : null;
};

describe('The options of a chaos run', () => {
  it('have defaults, and a new seed for each run', () => {
    expect(optionsOf()).to.deep.include({ seconds: 30, sizes: [3, 5], isGuarded: true });
    expect(optionsOf()?.seed).to.not.equal(optionsOf()?.seed);
  });

  it('are read from the command line', () => {
    expect(optionsOf('--seconds', '120', '--seed', '0', '--masters', '4', '--no-guard')).to.deep.equal({
      seconds: 120,
      seed: 0,
      sizes: [4],
      isGuarded: false,
    });
    expect(parseCommand(['--help'])).to.deep.equal({ kind: 'help' });
    expect(parseCommand(['--crowd', '9', '--seed', '1'])).to.deep.equal({
      kind: 'crowd',
      options: { rounds: 9, seed: 1, sizes: [3, 5] },
    });
  });

  it('have other defaults with --overload', () => {
    expect(parseCommand(['--overload', '60', '--seed', '1'])).to.deep.equal({
      kind: 'overload',
      options: { seed: 1, masters: 3, loadPercent: 60, hangMs: 2_000, timeoutMs: null, seconds: 30 },
    });
  });

  it('choose the load, the hang and the timeout of --overload', () => {
    expect(
      parseCommand('--overload 20 --hang 10 --timeout 0 --masters 1 --seconds 45 --seed 2'.split(' ')),
    ).to.deep.equal({
      kind: 'overload',
      options: { seed: 2, masters: 1, loadPercent: 20, hangMs: 10_000, timeoutMs: 0, seconds: 45 },
    });
  });

  for (const args of [
    ['--seconds', '4'],
    ['--seconds', '1e3'],
    ['--seed', '4294967296'],
    ['--seed', '-1'],
    ['--masters', '0'],
    ['--masters', '3,5'],
    ['--masters'],
    ['--crowd', '0'],
    ['--crowd', '9', '--masters', '1'],
    ['--overload', '0'],
    ['--overload', '0.6'],
    ['--overload', '101'],
    ['--overload', '60', '--hang', '61'],
    ['--overload', '60', '--timeout', '5s'],
    ['--overload', '60', '--seconds', '29'],
    ['--overload', '60', '--crowd', '9'],
    ['--overload', '60', '--no-guard'],
    ['--hang', '2'],
    ['--timeout', '5000'],
    ['--colour', 'red'],
    ['more'],
  ]) {
    it(`are rejected with a one-line reason: ${args.join(' ')}`, () => {
      const command = parseCommand(args);

      expect(command.kind).to.equal('invalid');
      expect(command)
        .to.have.property('reason')
        .that.matches(/^[^\n]+$/);
    });
  }
});
