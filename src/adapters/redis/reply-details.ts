// Adds to a reply what its next step needs, and what only further questions to the server can tell: the rights that a
// denial lacks, and whether CONFIG is blocked. The answers are cached, and no call exceeds its limit for them.
import { settledWithin } from '../../core/base/pause.js';
import { systemClock } from '../../core/base/system-clock.js';
import { CONFIG_BLOCK_FIELD } from '../../core/errors/config-step.js';
import type { Accepted, NodeView, Refused } from '../../core/protocol/types.js';
import { findConfigBlock } from './config-access.js';
import type { Connection } from './connection.js';
import { grantCommand, lackText, missingRights, wordsOfDenial, type RightsAsked } from './missing-rights.js';
import type { Wire } from './wire/wire.js';

const CACHE_MS = 30_000;
const QUESTION_TIMEOUT_MS = 2000;
/** A reply that comes late is worse than one without details. The next reply has what was found out meanwhile. */
const SHARE_OF_LIMIT = 0.8;

class CachedQuestion<T> {
  private asked: { at: number; answer: Promise<T | null> } | undefined;

  constructor(private readonly ask: (client: Wire, rights: RightsAsked) => Promise<T>) {}

  /** Null: the server has not answered the question. Undefined: it has not answered yet. */
  async within(limitMs: number, connection: Connection, rights: RightsAsked): Promise<T | null | undefined> {
    const now = performance.now();
    if (this.asked === undefined || now - this.asked.at > CACHE_MS) {
      const sent = connection.run(QUESTION_TIMEOUT_MS, (client) => this.ask(client, rights));
      this.asked = { at: now, answer: sent.then((answer) => (answer.answered ? answer.value : null)) };
    }
    return settledWithin(systemClock, limitMs * SHARE_OF_LIMIT, this.asked.answer);
  }
}

export class ReplyDetails {
  private readonly rights = new CachedQuestion(missingRights);
  private readonly configBlock = new CachedQuestion((client, { user }) => findConfigBlock(client, user, 'SET'));

  constructor(private readonly server: () => { connection: Connection; asked: RightsAsked }) {}

  /** A denial that names the missing rights, with the command that grants them. `grant` is '' if none is known. */
  async withRights(denial: Refused, isInspection: boolean, limitMs: number): Promise<Refused> {
    const { connection, asked } = this.server();
    const missing = await this.rights.within(limitMs, connection, asked);
    const found = missing?.words ?? [];
    // Other scripts also use keys outside the lane, so their denials do not show which pattern is missing.
    if (missing === undefined || (found.length === 0 && !isInspection)) return denial;
    const user = missing?.user ?? asked.user;
    const words = found.length > 0 ? found : wordsOfDenial(denial.detail.message ?? '', asked);
    const message =
      words === null ? `user ${user} lacks an ACL permission (the server did not say which)` : lackText(user, words);
    return { ...denial, detail: { ...denial.detail, message, grant: words === null ? '' : grantCommand(user, words) } };
  }

  async withConfigBlock(reply: Accepted<NodeView>, limitMs: number): Promise<Accepted<NodeView>> {
    const { connection, asked } = this.server();
    const block = await this.configBlock.within(limitMs, connection, asked);
    if (!block) return reply;
    return { ...reply, value: { ...reply.value, info: { ...reply.value.info, [CONFIG_BLOCK_FIELD]: block } } };
  }
}
