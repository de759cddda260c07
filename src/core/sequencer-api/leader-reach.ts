// Checks that a leader answers at the address that it announces. Only the sequencers that forward to it can check this,
// because an operator's machine may have other routes. A round costs one request for each leading process.
import type { StatusAnswer } from './sequencer-client.js';

interface Leader {
  id: string;
  url: string;
}

export interface Unreached extends Leader {
  why: string;
  /** The error with which the leader answered, if it did. */
  code?: string | undefined;
  /** The leader has answered at this address before, so the address itself is right. */
  wasReached: boolean;
}

export function rejectedCredential({ code }: Pick<Unreached, 'code'>): 'token' | 'certificate' | undefined {
  if (code === 'TOKEN_NEEDED' || code === 'TOKEN_SCOPE') return 'token';
  return code === 'CERTIFICATE_NEEDED' ? 'certificate' : undefined;
}

export class LeaderReach {
  /** By id: the address at which it has answered. */
  private readonly reached = new Map<string, string>();
  private missed = new Set<string>();

  constructor(private readonly ask: (url: string) => Promise<StatusAnswer>) {}

  /**
   * Returns the leaders that reject the credentials, and those that failed in this round and in the one before. A
   * single miss may be a leader that has just ended.
   */
  async round(leaders: readonly Leader[]): Promise<Unreached[]> {
    // One lane stands for all that a process leads.
    const each = [...new Map(leaders.map((one) => [one.id, one])).values()];
    const failed = (await Promise.all(each.map((one) => this.check(one)))).flat();
    const before = this.missed;
    this.missed = new Set(failed.map(({ id }) => id));
    return failed.filter((one) => before.has(one.id) || rejectedCredential(one) !== undefined);
  }

  private async check({ id, url }: Leader): Promise<Unreached[]> {
    const wasReached = this.reached.get(id) === url;
    // The address comes from another process, so a bad one must not crash this one.
    const answer = await this.ask(url).catch((error: unknown) => ({ answered: false as const, why: String(error) }));
    if (!answer.answered)
      return [{ id, url, wasReached, why: answer.why, code: 'code' in answer ? answer.code : undefined }];
    if (answer.status.id !== id)
      return [{ id, url, wasReached, why: `a different sequencer, ${answer.status.id}, responds at that address` }];
    this.reached.set(id, url);
    return [];
  }
}
