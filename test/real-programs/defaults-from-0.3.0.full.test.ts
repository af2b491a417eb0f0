import { describeDefaultsFrom } from './defaults-suite.js';

describeDefaultsFrom('0.3.0');
