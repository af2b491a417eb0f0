import { describeUpgradeFrom } from './upgrade-suite.js';

describeUpgradeFrom('0.4.0');
