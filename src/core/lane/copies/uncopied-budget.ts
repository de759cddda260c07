// Divides `--retain-uncopied` among the lanes that one process leads. A lane may use what the others leave. In a fleet,
// a small reserve is open only to lanes below their equal share. Their growth makes the largest lanes release blocks,
// so one busy lane cannot take the protection of all quiet ones.
import { DEFAULT_UNCOPIED_BYTES } from '../../timings/config.js';

const FLEET_RESERVE_SHARE = 1 / 16;

/** What one lane has taken. Only the budget changes it. */
export interface BudgetShare {
  bytes: number;
  bytesPerMs: number;
}

/** Each server has a budget of its own, because the servers differ in how much room they have. */
export class UncopiedBudgets {
  private readonly byUrl = new Map<string, UncopiedBudget>();

  /** `capBytes` is undefined at the default. */
  constructor(
    readonly capBytes: number | undefined,
    private readonly isFleet: boolean,
  ) {}

  of(url: string): UncopiedBudget {
    if (!this.byUrl.has(url)) this.byUrl.set(url, new UncopiedBudget(this.capBytes, this.isFleet));
    return this.byUrl.get(url)!;
  }
}

export class UncopiedBudget {
  /** The sums of all shares. */
  readonly total: BudgetShare = { bytes: 0, bytesPerMs: 0 };
  /** The number of shares that are not empty. */
  private lanes = 0;
  /** Assumed until the server has answered, so that a new leader trims nothing that its predecessor held. */
  hasMaxmemory = true;

  constructor(
    private readonly givenCapBytes: number | undefined,
    private readonly isFleet: boolean,
  ) {}

  get capBytes(): number {
    return this.givenCapBytes ?? DEFAULT_UNCOPIED_BYTES[this.hasMaxmemory ? 'withMaxmemory' : 'withoutMaxmemory'];
  }

  /** How large `share` may be, if all lanes together may have `capBytes`. */
  allowance(share: BudgetShare, capBytes: number): number {
    const left = capBytes - (this.total.bytes - share.bytes);
    const reserve = this.isFleet ? capBytes * FLEET_RESERVE_SHARE : 0;
    const equalShare = (capBytes - reserve) / (this.lanes + Number(share.bytes === 0));
    return Math.max(0, left - reserve, Math.min(left, equalShare));
  }

  update(share: BudgetShare, bytes: number, bytesPerMs: number = share.bytesPerMs): void {
    const rate = bytes === 0 ? 0 : bytesPerMs;
    this.lanes += Number(bytes > 0) - Number(share.bytes > 0);
    this.total.bytes += bytes - share.bytes;
    this.total.bytesPerMs += rate - share.bytesPerMs;
    share.bytes = bytes;
    share.bytesPerMs = rate;
  }
}
