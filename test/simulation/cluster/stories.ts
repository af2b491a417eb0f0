import type { World } from '../world.js';

/** A fixed sequence of steps with its checks. The seed decides only timing and identifiers. */
export interface Story {
  title: string;
  play(world: World): Promise<void>;
}

/** A scenario in which consecutive seeds play one story each. */
export function simulateStories(stories: readonly Story[]) {
  return async (world: World, seed: number) => {
    const { title, play } = storyOfSeed(stories, seed);
    await play(world).catch((error: Error) => {
      error.message += `\nin the story: ${title}`;
      throw error;
    });
    return { stories: 1 };
  };
}

export const storyOfSeed = (stories: readonly Story[], seed: number): Story => stories[seed % stories.length]!;
