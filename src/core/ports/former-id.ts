/** An id under which the store was run until this time. */
export interface FormerId {
  id: string;
  untilMs: number;
}
