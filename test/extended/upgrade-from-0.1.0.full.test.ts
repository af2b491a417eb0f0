import { describeUpgradeFrom } from './upgrade-suite.js';

describeUpgradeFrom('0.1.0');
