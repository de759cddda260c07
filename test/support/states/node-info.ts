// INFO over the connection of a node's calls. It runs no script, so it tests the connection and nothing else.
import { readAnswer, send } from '../../../src/adapters/redis/connection.js';
import type { RedisNode } from '../../../src/adapters/redis/node.js';
import { parseInfo, text } from '../../../src/adapters/redis/replies.js';

export async function askInfo(node: RedisNode, limitMs: number) {
  const answer = await node['calls'].run(limitMs, (client) => send(client, 'info', []));
  return readAnswer(answer, (raw) => parseInfo(text(raw)));
}
