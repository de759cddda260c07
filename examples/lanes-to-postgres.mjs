// Copies the items of all lanes that match a pattern into PostgreSQL, once and in each lane's order, however often it
// is killed. Items and cursors are saved in one transaction. PGHOST, PGUSER and PGDATABASE name the database for psql.
//   SEQ_URLS=http://127.0.0.1:7070 SEQ_TOKEN=… node examples/lanes-to-postgres.mjs 'c-*'
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { pipeline } from 'node:stream/promises';
import { SequencerClient } from 'seqctl';

const bytea = (value) => (value == null ? 'NULL' : `decode('${Buffer.from(value).toString('hex')}', 'hex')`);
const text = (value) => `convert_from(${bytea(value)}, 'UTF8') COLLATE "default"`; // Hex prevents SQL injection.
const psql = spawn('psql', ['-qXAt', '-vON_ERROR_STOP=1', '-vAUTOCOMMIT=off'], { stdio: ['pipe', 'pipe', 'inherit'] });
psql.on('exit', (code) => code === 0 || process.exit(1));
// The lock waits for the psql of a copy that was killed, which may still be committing.
psql.stdin.write(`SET client_min_messages = error; DO 'BEGIN PERFORM pg_advisory_lock(hashtext(''lane_items'')); END';
  CREATE TABLE IF NOT EXISTS lane_items (id bigserial, lane text, height bigint, index int, key text, data bytea);
  CREATE TABLE IF NOT EXISTS lane_items_lost (LIKE lane_items); CREATE INDEX IF NOT EXISTS by_lane ON lane_items (lane);
  CREATE TABLE IF NOT EXISTS lane_cursors (lane text PRIMARY KEY, cursor text NOT NULL);
  SELECT coalesce(jsonb_object_agg(lane, cursor), '{}') FROM lane_cursors; COMMIT;\n`);
const cursors = JSON.parse((await createInterface({ input: psql.stdout })[Symbol.asyncIterator]().next()).value);
const client = new SequencerClient({ urls: process.env.SEQ_URLS.split(','), token: process.env.SEQ_TOKEN });
const absentFrom = (table, lane) => `NOT EXISTS (SELECT FROM ${table} WHERE lane = ${text(lane)})`;
const save = (lane, cursor, when = 'true') => `INSERT INTO lane_cursors SELECT ${text(lane)}, ${text(cursor)}
  WHERE ${when} ON CONFLICT (lane) DO UPDATE SET cursor = excluded.cursor;\n`;
const setAside = (lane, when) => `WITH lost AS (DELETE FROM lane_items WHERE lane = ${text(lane)}
  AND ${when} RETURNING *) INSERT INTO lane_items_lost TABLE lost;\n`;
const insert = ({ lane, height, index, key, data }) =>
  `INSERT INTO lane_items VALUES (DEFAULT, ${text(lane)}, ${height}, ${index}, ${text(key)}, ${bytea(data)});\n`;
async function* statements(events, count = 0) {
  for await (const { type, lane, cursor, forget = [], more, code, message, resume, acknowledge, ...item } of events) {
    if (item.index === 0) yield setAside(lane, absentFrom('lane_cursors', lane)); // The lane starts over.
    if (type === 'problem') console.error(`${lane}: ${code}: ${message}`);
    else yield save(lane, cursor) + (type === 'item' ? insert({ lane, ...item }) : '');
    if (resume) yield setAside(lane, `height > ${resume.height}`) + save(lane, resume.accept()); // After a restore.
    for (const name of item.skips ?? []) yield save(name, 'h1-1', absentFrom('lane_items', name)); // For the next run.
    if (code === 'LANES_FORGOTTEN' || (code === 'CURSOR_LOST' && lane === '*')) yield save(lane, acknowledge());
    for (const finished of forget) yield `DELETE FROM lane_cursors WHERE lane = ${text(finished)};\n`;
    if (!more || ++count % 1000 === 0) yield 'COMMIT;\n';
  }
}
await pipeline(statements(client.followLanes(process.argv[2] ?? '*', { cursors, onNotice: console.warn })), psql.stdin);
