#!/bin/sh
# A job that must never run twice at once. It writes each line of its input to PostgreSQL, which refuses a holder whose
# lease has passed to another, even if its whole machine was paused. PGHOST, PGUSER and PGDATABASE name the database.
#
#   seq lock nightly-report -c prod -- examples/fenced-job.sh < lines.txt
set -eu
sql() { psql -qX -v ON_ERROR_STOP=1 -v lock="$SEQUENCER_LOCK" -v fence="$SEQUENCER_FENCE" "$@"; }

# Raise the fence before anything is read or written. From here on, every earlier holder is refused.
# \gset fails when a statement returns no row, which here means that a later holder has been there.
sql <<'SQL'
SET client_min_messages = warning;
CREATE TABLE IF NOT EXISTS fences (name text PRIMARY KEY, fence bigint NOT NULL);
CREATE TABLE IF NOT EXISTS report (id bigserial PRIMARY KEY, fence bigint NOT NULL, line text NOT NULL);
INSERT INTO fences VALUES (:'lock', :fence)
  ON CONFLICT (name) DO UPDATE SET fence = excluded.fence WHERE fences.fence <= excluded.fence RETURNING name \gset
SQL
echo "began with fence $SEQUENCER_FENCE"

# The check and the write are one statement, so a holder that pauses leaves no transaction open.
while IFS= read -r line; do
  sql -v line="$line" <<'SQL' || { echo "not written, under fence $SEQUENCER_FENCE: $line" >&2; exit 1; }
WITH mine AS (SELECT FROM fences WHERE name = :'lock' AND fence = :fence FOR SHARE)
INSERT INTO report (fence, line) SELECT :fence, :'line' FROM mine RETURNING id \gset
SQL
  echo "wrote $line"
done
