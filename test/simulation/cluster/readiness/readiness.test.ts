import { testStories } from '../../run-seeds.js';
import { readinessStories } from './stories.js';

describe('a service without a health check', () => testStories('readiness', readinessStories));
