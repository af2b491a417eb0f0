import type { Runtime } from '../../src/model/runtime.js';
import type { OfferImageResponseInit } from '../../src/model/types.js';
import { ImageReporter } from '../../src/worker/images/image-reporter.js';

/** Only the first node has it. */
export const builtImage = 'built:latest';
/** Every node has them. */
export const commonImages = Array.from({ length: 10 }, (_, at) => `common${at}:latest`);

/** The images of a hollow node: its offers are made up, and its reports are real. */
export function createHollowImages(node: number, { clock, log }: Pick<Runtime, 'clock' | 'log'>) {
  const images = [...commonImages, ...(node === 0 ? [builtImage] : [])].map((name, at) => ({
    id: `sha256:${String(at).repeat(64).slice(0, 64)}`,
    names: [name],
  }));
  const offerOf = async (name: string): Promise<OfferImageResponseInit> => {
    const id = images.find(({ names }) => names.includes(name))?.id;
    return id ? { ImageID: id, Key: id, IsLocal: true, Origin: 'local', Platform: 'linux/amd64', TaggedAt: node } : {};
  };
  const store = { list: async () => images, watch: async () => ({ ended: new Promise<string>(() => {}), close() {} }) };
  return { offerOf, reporter: new ImageReporter({ store, copies: { all: async () => [] }, offerOf, clock, log }) };
}
