// The context that the lab keeps in the user's configuration.
import { configPath, readConfig } from './file.js';
import { updateConfig } from './update-file.js';

export const LAB_CONTEXT = 'lab';

export async function writeLabContext(
  nodes: { id: string; url: string }[],
  sequencers: string[],
  httpTokenFile?: string,
): Promise<void> {
  const context = {
    nodes: nodes.map(({ id, url }) => ({ id, url })),
    sequencers,
    ...(httpTokenFile && { settings: { httpTokenFile } }),
  };
  await updateConfig(configPath(), (config) => ({
    ...config,
    contexts: { ...config.contexts, [LAB_CONTEXT]: context },
  }));
}

/** Removes the context if it is still this lab's. Another lab may have written it since. */
export async function removeLabContext(nodes: { url: string }[]): Promise<boolean> {
  const path = configPath();
  const ours = (urls: { url: string }[] | undefined): boolean =>
    urls !== undefined && urls.map(({ url }) => url).join() === nodes.map(({ url }) => url).join();
  if (!ours((await readConfig(path))?.contexts[LAB_CONTEXT]?.nodes)) return false;
  await updateConfig(path, (config) => {
    if (!ours(config.contexts[LAB_CONTEXT]?.nodes)) return config;
    const { [LAB_CONTEXT]: _gone, ...contexts } = config.contexts;
    const { current, ...rest } = config;
    return current === undefined || current === LAB_CONTEXT ? { ...rest, contexts } : { ...rest, current, contexts };
  });
  return true;
}
