import { expect } from 'chai';
import { StringValueMap } from 'pip-services4-commons-node';
import { ConfigParams } from '../../../lib/contract/ConfigParams';

const entriesOf = (config: ConfigParams): unknown => Object.entries(config);

describe('ConfigParams', () => {
  it('extends StringValueMap of the commons package', () => {
    expect(new ConfigParams({ port: 6379 })).to.be.instanceOf(StringValueMap);
    expect(new ConfigParams({ port: 6379 }).getAsInteger('port')).to.equal(6379);
  });

  it('reads tuples, and converts every value to a string', () => {
    const config = ConfigParams.fromTuples('host', 'localhost', 'port', 6379, 'tls', true);
    expect(config).to.be.instanceOf(ConfigParams);
    expect(entriesOf(config)).to.deep.equal([
      ['host', 'localhost'],
      ['port', '6379'],
      ['tls', 'true'],
    ]);
  });

  it('takes a list for its tuples only if that is the only argument', () => {
    expect(entriesOf(ConfigParams.fromTuples(['host', 'localhost']))).to.deep.equal([['host', 'localhost']]);
    expect(entriesOf(ConfigParams.fromTuples(['host'], 'localhost'))).to.deep.equal([['host', 'localhost']]);
    expect(entriesOf(ConfigParams.fromTuples('host'))).to.deep.equal([]);
  });

  it('applies a list that names no server', () => {
    expect(entriesOf(ConfigParams.fromTuples(['options.key_prefix', 'app:']))).to.deep.equal([
      ['options.key_prefix', 'app:'],
    ]);
  });

  it('checks the values in a list of tuples', () => {
    expect(() => ConfigParams.fromTuples(['host', 'a', 'password', Promise.resolve('secret')]))
      .to.throw()
      .with.property('code', 'BAD_CONNECTION');
  });

  it('flattens nested objects and arrays', () => {
    const config = ConfigParams.fromValue({ options: { ttl: 5 }, connections: [{ host: 'a' }, { host: 'b' }] });
    expect(config).to.be.instanceOf(ConfigParams);
    expect(entriesOf(config)).to.deep.equal([
      ['options.ttl', '5'],
      ['connections.0.host', 'a'],
      ['connections.1.host', 'b'],
    ]);
  });

  it('keeps every section, whatever its name or prototype is', () => {
    const bare = Object.assign(Object.create(null) as object, { host: 'b' });
    const config = ConfigParams.fromValue({ connections: { _a: { host: 'a' }, b: bare } });
    expect({ ...config }).to.eql({ 'connections._a.host': 'a', 'connections.b.host': 'b' });
  });

  it('rejects an object that contains itself', () => {
    const config: Record<string, unknown> = { host: 'a' };
    config.self = config;
    expect(() => ConfigParams.fromValue(config))
      .to.throw()
      .with.property('code', 'BAD_OPTION');
  });

  it('rejects an object that is nested deeply enough to overflow the stack', () => {
    let config: object = { host: 'a' };
    for (let level = 0; level < 1_000; level++) config = { config };
    expect(() => ConfigParams.fromValue(config))
      .to.throw()
      .with.property('code', 'BAD_OPTION');
  });

  it('parses a string of key=value pairs', () => {
    const config = ConfigParams.fromString('host=localhost;uri=redis://h?a=b');
    expect(config).to.be.instanceOf(ConfigParams);
    expect(entriesOf(config)).to.deep.equal([
      ['host', 'localhost'],
      ['uri', 'redis://h?a=b'],
    ]);
  });

  it('merges configurations, keeping the last value of each key', () => {
    const merged = ConfigParams.mergeConfigs(
      ConfigParams.fromTuples('a', 1, 'b', 1),
      ConfigParams.fromTuples('b', 2, 'c', 2),
    );
    expect(merged).to.be.instanceOf(ConfigParams);
    expect(entriesOf(merged)).to.deep.equal([
      ['a', '1'],
      ['b', '2'],
      ['c', '2'],
    ]);
  });

  it('returns a section with its prefix removed, and excludes sections with similar names', () => {
    const config = ConfigParams.fromTuples('a.host', 'x', 'ab.host', 'y', 'a', 'z', 'a.tls.ca', 'c');
    expect(entriesOf(config.getSection('a'))).to.deep.equal([
      ['host', 'x'],
      ['tls.ca', 'c'],
    ]);
    expect(config.getSection('none').length()).to.equal(0);
  });

  it('returns the names of its sections once and in order', () => {
    const config = ConfigParams.fromTuples('Beta.host', 1, 'alpha.host', 2, 'Beta.port', 3, 'beta', 4, '.dot', 5);
    expect(config.getSectionNames()).to.deep.equal(['Beta', 'alpha', 'beta', '.dot']);
  });

  it('adds a section, even if its name or a key is empty', () => {
    const config = new ConfigParams();
    config.addSection('a', ConfigParams.fromTuples('host', 'x', '', 'self'));
    config.addSection('', ConfigParams.fromTuples('top', 'y'));
    expect(entriesOf(config)).to.deep.equal([
      ['a.host', 'x'],
      ['a', 'self'],
      ['top', 'y'],
    ]);
  });

  it('creates a new configuration in override and setDefaults', () => {
    const config = ConfigParams.fromTuples('a', 1, 'b', 1);
    const overrides = ConfigParams.fromTuples('b', 2, 'c', 2);
    expect(config.override(overrides)).to.deep.equal(ConfigParams.fromTuples('a', 1, 'b', 2, 'c', 2));
    expect(config.setDefaults(overrides)).to.deep.equal(ConfigParams.fromTuples('b', 1, 'c', 2, 'a', 1));
    expect(config).to.deep.equal(ConfigParams.fromTuples('a', 1, 'b', 1));
  });
});
