import { describeDefaultsFrom } from './defaults-suite.js';

describeDefaultsFrom('0.4.0');
