// Loaded into a sequencer with --import. One SIGUSR2 starts a CPU profile, and the next writes it to
// $PROFILE_DIR/PID.json.
import { renameSync, writeFileSync } from 'node:fs';
import { Session } from 'node:inspector';
import { join } from 'node:path';

process.once('SIGUSR2', () => {
  const session = new Session();
  session.connect();
  session.post('Profiler.enable');
  session.post('Profiler.start');
  process.once('SIGUSR2', () =>
    session.post('Profiler.stop', (_, { profile }) => {
      const path = join(process.env.PROFILE_DIR, String(process.pid));
      writeFileSync(path, JSON.stringify(profile));
      renameSync(path, `${path}.json`);
    }),
  );
});
