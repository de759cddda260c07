// Leaves out of a failing story whatever it fails without.
import type { Deployment, Event, Story } from './story.js';

export async function shorten(story: Story, fails: (story: Story) => Promise<boolean>): Promise<Story> {
  for (let at = 0, shorter = simpler(story); at < shorter.length;) {
    if (await fails(shorter[at]!)) {
      story = shorter[at]!;
      shorter = simpler(story);
    } else at += 1;
  }
  return story;
}

/** The stories that differ from this one by one thing less. */
function simpler(story: Story): Story[] {
  const { deployment, events } = story;
  const without = <T>(list: readonly T[], at: number): T[] => list.filter((_, other) => other !== at);
  const withEvent = (event: Event, at: number): Event[] => events.map((one, other) => (other === at ? event : one));
  const lists = [
    ...events.map((_, at) => without(events, at)).reverse(),
    ...events.flatMap((event, at) => plainer(event).map((one) => withEvent(one, at))),
  ];
  const { sequencers, ownLanes } = deployment;
  const plain: Partial<Deployment>[] = [
    ...sequencers.flatMap((duty, at) => (sequencers.indexOf(duty) < at ? { sequencers: without(sequencers, at) } : [])),
    { ownLanes: [], sequencers: sequencers.filter((duty) => !('lane' in duty && ownLanes.includes(duty.lane))) },
    { nodes: 3 },
    { persistence: 'none' },
    { namesWindow: false },
    { isSpread: false },
    { initFlags: [], runFlags: ['--rest'], itemBytes: 8, maxmemory: undefined },
  ];
  return [
    ...lists.map((list) => ({ ...story, events: list })),
    ...plain.map((change) => ({ ...story, deployment: { ...deployment, ...change } })),
  ].filter((one) => JSON.stringify(one) !== JSON.stringify(story));
}

function plainer(event: Event): Event[] {
  if (event.is === 'items' || event.is === 'away') return [{ ...event, count: 1 }];
  if (event.is === 'change') return [{ ...event, killedAfterMs: undefined }];
  if (event.is !== 'power cut') return [];
  return [
    { ...event, againAfterMs: undefined },
    { ...event, casualty: undefined },
    { ...event, clockBackMs: 0 },
    { ...event, lateNodeMs: 0, apartMs: 0, downMs: 0 },
    { ...event, manner: { ...event.manner, haste: 0 } },
  ];
}
