// NATS JetStream as a peer: a stream with three replicas on files, and a message id on each message. Clients connect to
// the server that leads the stream. It acknowledges what a majority has written, and syncs its files only now and then.
import { DeliverPolicy, jetstream, jetstreamManager, StorageType } from '@nats-io/jetstream';
import { connect, headers, nanos, type NatsConnection } from '@nats-io/transport-node';
import { startMembers, type Member } from '../support/peer.js';
import { DATA, nextKey, type Connectable, type Log } from './product.js';

const STREAM = 'bench';
const MESSAGE_ID = 'Nats-Msg-Id';
const ANSWER_LIMIT_MS = 60_000;
/** The client's default of 100 would make the reader wait for round trips. */
const READ_AHEAD_MESSAGES = 4096;
/** While filling, only the last message of this many asks for an acknowledgement. */
const FILL_STEP = 5000;
/** JetStream limits its window only by time. This outlasts a bench, so it has at least as many keys as seq. */
const DUPLICATE_WINDOW_MS = 3_600_000;

/**
 * Callers take the streams in turn. With `lanes`, the one stream has a subject for each, which items and callers take in
 * turn. A reader reads the first stream.
 */
export async function startJetStream(
  program: string,
  streamCount = 1,
  lanes?: readonly string[],
): Promise<Log & Connectable> {
  const names = Array.from({ length: streamCount }, (_, at) => (at === 0 ? STREAM : `${STREAM}-${at}`));
  const filterOf = (name: string): string => (lanes ? `${name}.*` : name);
  let turn = 0;
  const nextSubject = (): string =>
    lanes ? `${STREAM}.${lanes[turn++ % lanes.length]}` : names[turn++ % streamCount]!;
  const route = ({ peerPort }: Member) => `nats://127.0.0.1:${peerPort}`;
  const open = ({ clientPort }: Member) => connect({ servers: `127.0.0.1:${clientPort}`, reconnect: false });
  const {
    ready: { leaders, members },
    stop,
  } = await startMembers({
    program,
    argsOf: (member, all) => [
      '--name',
      member.name,
      '--addr',
      '127.0.0.1',
      '--port',
      String(member.clientPort),
      '--jetstream',
      '--store_dir',
      member.directory,
      '--cluster_name',
      'bench',
      '--cluster',
      route(member),
      '--routes',
      all
        .filter((one) => one !== member)
        .map(route)
        .join(','),
    ],
    async ready(all) {
      const connection = await open(all[0]!);
      try {
        const { streams } = await jetstreamManager(connection, { timeout: 2000 });
        const found = await Promise.all(
          names.map(async (name) => {
            await streams.add({
              name,
              subjects: [filterOf(name)],
              num_replicas: 3,
              storage: StorageType.File,
              duplicate_window: nanos(DUPLICATE_WINDOW_MS),
            });
            const { cluster } = await streams.info(name);
            return all.filter((member) => member.name === cluster?.leader);
          }),
        );
        return found.every(({ length }) => length === 1) ? { leaders: found.flat(), members: all } : undefined;
      } finally {
        await connection.close();
      }
    },
  });
  const connections: NatsConnection[] = [await open(leaders[0]!), await open(leaders[0]!)];
  const [writer, reader] = connections as [NatsConnection, NatsConnection];
  const stream = jetstream(writer, { timeout: ANSWER_LIMIT_MS });
  const submit = (msgID: string, data: Buffer) => stream.publish(nextSubject(), data, { msgID });
  return {
    name: 'JetStream',
    // Its batch is asynchronous publishing: all messages go out, then all acknowledgements are awaited.
    caller(items) {
      const subject = nextSubject();
      const publish = () => stream.publish(subject, DATA, { msgID: nextKey() });
      return items === 1 ? publish : () => Promise.all(Array.from({ length: items }, publish));
    },
    connect: (callers, placement) =>
      Promise.all(
        Array.from({ length: callers }, async (_, at) => {
          const connection = await open(placement ? members[at % members.length]! : leaders[at % streamCount]!);
          const own = jetstream(connection, { timeout: ANSWER_LIMIT_MS });
          const send = () => own.publish(names[at % streamCount]!, DATA, { msgID: nextKey() }).then(() => 1);
          return { send, close: () => void connection.close() };
        }),
      ),
    submit,
    async fill(items) {
      const each = Math.ceil(items / streamCount);
      for (const name of names)
        for (let number = 1; number <= each; number += 1) {
          const subject = lanes ? nextSubject() : name;
          if (number % FILL_STEP === 0 || number === each) await stream.publish(subject, DATA, { msgID: nextKey() });
          else {
            const id = headers();
            id.set(MESSAGE_ID, nextKey());
            writer.publish(subject, DATA, { headers: id });
          }
        }
    },
    async read(from, onItem) {
      const consumer = await jetstream(reader, { timeout: ANSWER_LIMIT_MS }).consumers.get(STREAM, {
        deliver_policy: from === 'now' ? DeliverPolicy.New : DeliverPolicy.All,
      });
      const { promise: done, resolve } = Promise.withResolvers<void>();
      const messages = await consumer.consume({
        max_messages: READ_AHEAD_MESSAGES,
        callback(message) {
          if (onItem(message.headers!.get(MESSAGE_ID), message.data)) resolve();
        },
      });
      return { done: done.finally(() => messages.stop()) };
    },
    async stop() {
      await Promise.all(connections.map((connection) => connection.close()));
      await stop();
    },
  };
}
