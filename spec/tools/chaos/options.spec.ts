import { expect } from 'chai';
import { parseCommand } from '../../../chaos/options';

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
