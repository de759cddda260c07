// Copies the items of all lanes that match a pattern into PostgreSQL, once and in each lane's order, however often it
// is killed. Items and cursors are saved in one transaction. PGHOST, PGUSER and PGDATABASE name the database for psql.
//   SEQ_URLS=http://127.0.0.1:7070 SEQ_TOKEN=… node examples/lanes-to-postgres.mjs 'c-*'
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { pipeline } from 'node:stream/promises';
import { SequencerClient } from 'seqctl';

// Values travel as hex digits, so no item can be taken for SQL.
const bytea = (value) => (value == null ? 'NULL' : `decode('${Buffer.from(value).toString('hex')}', 'hex')`);
const text = (value) => `convert_from(${bytea(value)}, 'UTF8')`;
const psql = spawn('psql', ['-qXAt', '-vON_ERROR_STOP=1', '-vAUTOCOMMIT=off'], { stdio: ['pipe', 'pipe', 'inherit'] });
psql.on('exit', (code) => code === 0 || process.exit(1));
// The lock waits for the psql of a copy that was killed, which may still be committing.
psql.stdin.write(`SET client_min_messages = error; DO 'BEGIN PERFORM pg_advisory_lock(hashtext(''lane_items'')); END';
  CREATE TABLE IF NOT EXISTS lane_items (id bigserial, lane text, height bigint, index int, key text, data bytea);
  CREATE TABLE IF NOT EXISTS lane_items_lost (LIKE lane_items);
  CREATE TABLE IF NOT EXISTS lane_cursors (lane text PRIMARY KEY, cursor text NOT NULL);
  SELECT coalesce(jsonb_object_agg(lane, cursor), '{}') FROM lane_cursors; COMMIT;\n`);
const cursors = JSON.parse((await once(createInterface({ input: psql.stdout }), 'line'))[0]);
const client = new SequencerClient({ urls: process.env.SEQ_URLS.split(','), token: process.env.SEQ_TOKEN });

const save = (lane, cursor) => `INSERT INTO lane_cursors VALUES (${text(lane)}, ${text(cursor)})
  ON CONFLICT (lane) DO UPDATE SET cursor = excluded.cursor;\n`;
const setAside = (lane, height) => `WITH lost AS (DELETE FROM lane_items WHERE lane = ${text(lane)}
  AND height > ${height} RETURNING *) INSERT INTO lane_items_lost TABLE lost;\n`;
const insert = ({ lane, height, index, key, data }) =>
  `INSERT INTO lane_items VALUES (DEFAULT, ${text(lane)}, ${height}, ${index}, ${text(key)}, ${bytea(data)});\n`;
async function* statements(events, count = 0) {
  for await (const { type, lane, cursor, forget = [], more, code, message, resume, acknowledge, ...item } of events) {
    if (type === 'problem') console.error(`${lane}: ${code}: ${message}`);
    else yield save(lane, cursor) + (type === 'item' ? insert({ lane, ...item }) : '');
    if (resume) yield setAside(lane, resume.height) + save(lane, resume.accept()); // A restore has lost those items.
    if (code === 'LANES_FORGOTTEN') yield save(lane, acknowledge()); // It follows each restore, and skips no lane.
    for (const finished of forget) yield `DELETE FROM lane_cursors WHERE lane = ${text(finished)};\n`;
    if (!more || ++count % 1000 === 0) yield 'COMMIT;\n';
  }
}
await pipeline(statements(client.followLanes(process.argv[2] ?? '*', { cursors, onNotice: console.warn })), psql.stdin);
