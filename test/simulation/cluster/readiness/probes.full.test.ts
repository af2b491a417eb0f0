import { testStories } from '../../run-seeds.js';
import { probeStories } from './probe-stories.js';

describe('a release with a route', () => testStories('probes', probeStories));
