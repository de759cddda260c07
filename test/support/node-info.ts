// INFO over the connection of a node's calls. It runs no script, so it tests the connection and nothing else.
import { readAnswer, send } from '../../src/core/adapters/redis/connection.js';
import type { RedisNode } from '../../src/core/adapters/redis/node.js';
import { parseInfo, text } from '../../src/core/adapters/redis/replies.js';

export async function askInfo(node: RedisNode, limitMs: number) {
  const answer = await node['calls'].run(limitMs, (client) => send(client, 'info', []));
  return readAnswer(answer, (raw) => parseInfo(text(raw)));
}
