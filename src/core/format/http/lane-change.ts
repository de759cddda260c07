// The replies of `PUT` and `DELETE /v1/lanes/LANE`. The client library exports these types.

export interface AddedLane {
  lane: string;
  /** False if the lane already existed, also if an interrupted attempt of the same call had created it. */
  created: boolean;
  warnings: string[];
}

export interface RemovedLane {
  lane: string;
  /** False if an earlier call or attempt had already done everything. */
  changed: boolean;
  /** After a purge, the ids of the sequencers whose stores have not reported the deletion yet. */
  pendingStores?: string[];
  warnings: string[];
}
