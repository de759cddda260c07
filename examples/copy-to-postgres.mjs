// Copies every item of a chain into a table of PostgreSQL, in order and once, however often it is killed. Each row
// carries its cursor, so an item and the place to go on from are saved together. After a restore that lost blocks, it
// ends with CURSOR_LOST instead of mixing two histories. PGHOST, PGUSER and PGDATABASE name the database for psql.
//
//   SEQ_URLS=http://127.0.0.1:7070 node examples/copy-to-postgres.mjs
import { execFileSync, spawn } from 'node:child_process';
import { pipeline } from 'node:stream/promises';
import { SeqError, SequencerClient } from 'seqctl';

const PSQL = ['-qXAt', '-v', 'ON_ERROR_STOP=1'];
const START = `
  SET client_min_messages = warning;
  CREATE TABLE IF NOT EXISTS items (
    height bigint, index int, key text, data bytea, cursor text NOT NULL, PRIMARY KEY (height, index));
  SELECT cursor FROM items ORDER BY height DESC, index DESC LIMIT 1;`;

// Values travel as hex digits, so no item can be taken for SQL.
const bytea = (value) => (value == null ? 'NULL' : `decode('${Buffer.from(value).toString('hex')}', 'hex')`);
const text = (value) => `convert_from(${bytea(value)}, 'UTF8')`;

const after = execFileSync('psql', PSQL, { input: START, encoding: 'utf8' }).trim();
const client = new SequencerClient({ urls: (process.env.SEQ_URLS ?? 'http://127.0.0.1:7070').split(',') });
const psql = spawn('psql', PSQL, { stdio: ['pipe', 'inherit', 'inherit'] });
psql.on('exit', (code) => code === 0 || process.exit(1));

async function* inserts() {
  for await (const { height, index, key, data, cursor } of client.followItems(after === '' ? {} : { after }))
    // The psql of a copy that was killed may still write rows that this one has not seen.
    yield `INSERT INTO items VALUES (${height}, ${index}, ${text(key)}, ${bytea(data)}, ${text(cursor)})
           ON CONFLICT DO NOTHING;\n`;
}

try {
  await pipeline(inserts, psql.stdin);
} catch (error) {
  if (!(error instanceof SeqError)) throw error;
  console.error(`${error.code}: ${error.message} (${error.why})`);
  process.exitCode = error.exit;
} finally {
  client.close();
}
