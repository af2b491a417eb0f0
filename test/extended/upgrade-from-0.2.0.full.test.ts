import { describeUpgradeFrom } from './upgrade-suite.js';

describeUpgradeFrom('0.2.0');
